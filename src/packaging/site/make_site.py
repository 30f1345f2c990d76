"""Builds the site: the manual by MkDocs, the headers by Doxygen, and a page for each file that the manual links to.

The site has the folders of the repository, so a link needs at most another ending.
"""
import html
import json
import os
import re
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path
from xml.etree import ElementTree

HERE = Path(__file__).resolve().parent
ROOT = HERE.parents[2]
FENCE_OR_LINK = re.compile(r'^ *```.*?^ *```|(?<=\]\()([^)#:\s]+)(?=[#)])', re.M | re.S)
# Tests find a block by the name in its fence. MkDocs would not take such a line for a fence.
NAMED_FENCE = re.compile(r'^( *```\w+) name=\w+$', re.M)


def write_reference(site: Path) -> ElementTree.Element:
    """Returns Doxygen's list of the headers and classes, with their members."""
    with tempfile.TemporaryDirectory() as scratch:
        tags = Path(scratch, 'tags')
        settings = (HERE / 'Doxyfile').read_text() + f'OUTPUT_DIRECTORY = "{site}"\nGENERATE_TAGFILE = "{tags}"\n'
        subprocess.run(['doxygen', '-'], input=settings, text=True, cwd=ROOT, check=True)
        return ElementTree.parse(tags).getroot()


def page_of(entry: ElementTree.Element) -> Path:
    return 'api' / Path(entry.findtext('filename', '')).with_suffix('.html')


def add_to_search(site: Path, reference: ElementTree.Element) -> None:
    """Lets the search find each page of the reference, and each error message. A title counts far more than a text."""
    file, errors = site / 'search/search_index.json', 'docs/reference/errors.html'
    index = json.loads(file.read_text())
    for entry in reference.iterfind('compound[member]'):
        kind, full = entry.get('kind'), entry.findtext('name', '')
        short = full.removeprefix('tenure::')
        names = dict.fromkeys(name.text or '' for name in entry.iterfind('member/name'))
        # By their short names, the many structs would come before the manual.
        index['docs'].append({'location': str(page_of(entry)), 'text': ' '.join([short, *names]),
                              'title': f'{kind} {full if kind == "struct" else short}'})

    def add_message(row: re.Match[str]) -> str:
        anchor = f'message-{len(index["docs"])}'
        title, text = (html.unescape(re.sub('<.*?>', '', cells)) for cells in row.groups())
        index['docs'].append({'location': f'{errors}#{anchor}', 'title': title, 'text': text})
        return f'<tr><td id="{anchor}">{row[1]}</td>{row[2]}</tr>'

    page = site / errors
    page.write_text(re.sub(r'<tr>\s*<td>(<code>[^<]* .*?)</td>(.*?)</tr>', add_message, page.read_text(), flags=re.S))
    file.write_text(json.dumps(index))


class Stage:
    """The input of MkDocs: each page, and all that it links to."""

    def __init__(self, folder: Path, headers: dict[Path, Path]) -> None:
        self.folder = folder
        self.places = dict(headers)

    def add(self, source: Path) -> Path:
        """Returns what a link to `source` must name instead."""
        if source in self.places:
            return self.places[source]
        is_copied = source.suffix in ('.md', '.png', '.svg')
        place = source if is_copied else source / 'files.html' if source.is_dir() else Path(f'{source}.html')
        self.places[source] = place
        staged = self.folder / place.relative_to(ROOT)
        staged.parent.mkdir(parents=True, exist_ok=True)
        if source.suffix == '.md':
            text = NAMED_FENCE.sub(r'\1', source.read_text())
            staged.write_text(FENCE_OR_LINK.sub(lambda found: self.relink(source, found), text))
        elif is_copied:
            shutil.copy(source, staged)
        else:
            staged.write_text(self.show(source, place))
        return place

    def relink(self, page: Path, found: re.Match[str]) -> str:
        return os.path.relpath(self.add((page.parent / found[1]).resolve()), page.parent) if found[1] else found[0]

    def show(self, source: Path, place: Path) -> str:
        """A page with a file's text, or with a folder's files."""
        def link(target: Path, text: str) -> str:
            path = os.path.relpath(target, place.parent)
            return f'<a href="{html.escape(re.sub(r"(README)?[.]md$", page_name, path))}">{html.escape(text)}</a>'

        if source.is_dir():
            files = sorted(each for each in source.rglob('*') if each.is_file() and '__pycache__' not in each.parts)
            body = '<br>'.join(link(self.add(each), str(each.relative_to(source))) for each in files)
        else:
            body = f'<pre style="overflow: auto">{html.escape(source.read_text())}</pre>'
        title = html.escape(str(source.relative_to(ROOT)))
        return (f'<!doctype html><html lang="en"><meta charset="utf-8"><title>{title}</title>'
                '<meta name="viewport" content="width=device-width"><body style="font-family: sans-serif">'
                f'{link(ROOT / "docs/README.md", "The manual")}<h3>{title}</h3>{body}</body></html>')


def page_name(ending: re.Match[str]) -> str:
    return 'index.html' if ending[1] else '.html'


def menu() -> list[object]:
    """The sections and pages of the index."""
    entries: list[object] = [{'Tenure': 'README.md'}, {'The manual': 'docs/README.md'}]
    for section in (ROOT / 'docs/README.md').read_text().split('\n## ')[1:]:
        pages = [{title: f'docs/{path}'} for title, path in re.findall(r'^- \[(.*?)\]\((.*?)\)', section, re.M)]
        if pages:
            entries.append({section.partition('\n')[0]: pages})
    return entries + [{'Classes': 'api/annotated.html'}]


def build(site: Path) -> None:
    with tempfile.TemporaryDirectory() as scratch:
        folder = Path(scratch, 'pages')
        folder.mkdir()
        shutil.copy(HERE / 'manual.css', folder)
        reference = write_reference(folder)
        headers = {ROOT / each.findtext('path', '') / each.findtext('name', ''): ROOT / page_of(each)
                   for each in reference.iterfind('compound[@kind="file"]')}
        Stage(folder, headers).add(ROOT / 'README.md')
        settings = Path(scratch, 'mkdocs.yml')
        settings.write_text(f'{(HERE / "mkdocs.yml").read_text()}docs_dir: pages\nnav: {json.dumps(menu())}\n')
        subprocess.run([sys.executable, '-m', 'mkdocs', 'build', '--strict', '-f', settings, '-d', site], check=True)
    add_to_search(site, reference)
    print(f'The site is in {site}')


if __name__ == '__main__':
    build(Path(sys.argv[1]).resolve())
