#!/usr/bin/python3
"""Checks the links of all Markdown files, the pages that source files name, the index, and that code has tests.

    tests/repository/check_manual.py [TREE]
"""
import collections
import functools
import os
import re
import subprocess
import sys
from pathlib import Path

BLOCK = re.compile(r'^ *```(\w*)\n.*?^ *```$', re.M | re.S)
RUNNABLE = {'bash', 'c', 'console', 'cpp', 'crontab', 'python', 'sh', 'sql'}
# docs/PAGE.md#anchor, (docs/PAGE.md, Heading), or docs/PAGE.md (Heading)
MENTION = re.compile(r'(?<![\w./-])(docs/[\w/]+\.md)(?:#([\w-]+)|(?:, | \()([A-Z][^)\n]*)\))?')


def anchor_of(heading):
    """As GitHub makes it."""
    return re.sub(r'[^\w -]', '', heading.lower()).replace(' ', '-')


@functools.cache
def anchors_of(page):
    return {anchor_of(heading) for heading in re.findall(r'^#+ (.*)', BLOCK.sub('', page.read_text()), re.M)}


def check_target(source, file, anchor):
    if not file.exists():
        yield f'{source}: there is no {file}'
    elif anchor and (file.suffix != '.md' or anchor not in anchors_of(file)):
        yield f'{source}: {file} has no #{anchor}'


def check_links(file):
    text = file.read_text(errors='replace')
    if file.suffix == '.md':
        for path, anchor in re.findall(r'\]\(([^)#:\s]*)(?:#([^)]*))?\)', BLOCK.sub('', text)):
            yield from check_target(file, Path(os.path.normpath(file.parent / path)) if path else file, anchor)
    for path, anchor, heading in MENTION.findall(re.sub(r'\n *(//|#) ', ' ', text)):
        yield from check_target(file, Path(path), anchor or anchor_of(heading))


def reads(test, page):
    """Whether the test's code names the page, or includes a file that the build writes from it."""
    code = re.sub(r'^ *(//|# ).*', '', test.read_text(), flags=re.M)
    if re.search(rf'\b{page.stem}(\.md|_\d+\.inc)|\b{page.parent.name}/{page.stem}\b', code):
        return True
    return '_of_the_page.h"' in code and page.name in (test.parent / 'CMakeLists.txt').read_text()


def check_pages():
    index = Path('docs/README.md').read_text()
    listed = collections.Counter()
    for line in Path('tests/manual/blocks.txt').read_text().splitlines():
        if line and not line.startswith('#'):
            page, language, count, test = line.split(maxsplit=3)
            listed[page, language] += int(count)
            if not Path(test).exists():
                yield f'tests/manual/blocks.txt: there is no {test}'
            elif not reads(Path(test), Path(page)):
                yield f'tests/manual/blocks.txt: {test} does not read {page}'
    found = collections.Counter()
    for page in [Path('README.md'), *Path('docs').rglob('*.md')]:
        if page.name != 'README.md' and not re.search(rf'^- \[.*\]\({page.relative_to("docs")}\)', index, re.M):
            yield f'docs/README.md does not list {page}'
        for language in BLOCK.findall(page.read_text()):
            found[str(page), language] += language in RUNNABLE
            if not language:
                yield f'{page}: a block of code has no language'
    for page, language in sorted((found - listed) + (listed - found)):
        yield (f'{page} has {found[page, language]} blocks of {language}, '
               f'and tests/manual/blocks.txt names tests for {listed[page, language]}')


if __name__ == '__main__':
    os.chdir(sys.argv[1] if sys.argv[1:] else Path(__file__).resolve().parents[2])
    files = map(Path, subprocess.check_output(['git', 'ls-files', '-co', '--exclude-standard'], text=True).splitlines())
    faults = [fault for file in files if file.is_file() and not file.name.startswith('check_manual')
              for fault in check_links(file)] + list(check_pages())
    sys.exit('\n'.join(faults) or 0)
