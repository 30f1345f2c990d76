# make_site.py adds the pages and the menu.
site_name: Tenure
use_directory_urls: false
theme:
  name: material
  features: [toc.integrate]  # leaves room for 100 columns of code
  font: false  # it would come from the internet
extra:
  generator: false
extra_css: [manual.css]
markdown_extensions:
  - sane_lists
  - pymdownx.highlight
  - pymdownx.superfences
  - toc: {permalink: true, toc_depth: 3}
