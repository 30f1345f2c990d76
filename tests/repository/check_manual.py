#!/usr/bin/python3
"""Checks the links of all Markdown files, the pages that source files name, the index, blocks and line lengths.

    tests/repository/check_manual.py [TREE]
"""
import collections
import functools
import os
import re
import subprocess
import sys
from pathlib import Path

BLOCK = re.compile(r'^ *```([^\n]*)\n.*?^ *``` *$', re.M | re.S)
FENCE = re.compile(r'(\w*)(?: name=([a-z][a-z0-9]*(?:_[a-z0-9]+)+))?')
RUNNABLE = {'bash', 'c', 'console', 'cpp', 'crontab', 'python', 'sh', 'sql'}
NOT_RUN = {'cmake', 'diff', 'haproxy', 'hcl', 'ini', 'json', 'nginx', 'text', 'yaml'}  # these need no name
OTHER_FENCE = re.compile(r'^[ >]*(```|~~~)', re.M)
INLINE_CODE = re.compile(r'`[^`\n]*`')
TARGET = r'([^)#:\s]*)(?:#([^)\s]*))?(?: "[^"]*")?'
LINK = re.compile(rf'\]\({TARGET}\)')
LINK_DEFINITION = re.compile(rf'^ *\[[^]^\n]+\]: *{TARGET} *$', re.M)
COMMENT = re.compile(r'(^|\s)(//|# ).*')
EXTRACTOR = Path('tests/manual/block.sh')  # its messages have a name as an example
# docs/PAGE.md#anchor, (docs/PAGE.md, Heading), or docs/PAGE.md (Heading)
MENTION = re.compile(r'(?<![\w./-])(docs/[\w/]+\.md)(?:#([\w-]+)|(?:, | \()([A-Z][^)\n]*)\))?')
# A row of the table in src/protocol/conditions/kinds.cc, with the heading that the condition's messages name.
CONDITION = re.compile(r'\{ConditionKind::k\w+, "\w+",\s+"([^"]+)"\}')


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
        prose = INLINE_CODE.sub('', BLOCK.sub('', text))
        for path, anchor in LINK.findall(prose) + LINK_DEFINITION.findall(prose):
            yield from check_target(file, Path(os.path.normpath(file.parent / path)) if path else file, anchor)
    for path, anchor, heading in MENTION.findall(re.sub(r'\n *(//|#) ', ' ', text)):
        yield from check_target(file, Path(path), anchor or anchor_of(heading))
    for heading in CONDITION.findall(text):
        yield from check_target(file, Path('docs/operate/runbook.md'), anchor_of(heading))


def check_index(pages):
    index = Path('docs/README.md').read_text()
    for page in pages:
        if page.parts[0] == 'docs' and page.name != 'README.md':
            if not re.search(rf'^- \[.*\]\({page.relative_to("docs")}\)', index, re.M):
                yield f'docs/README.md does not list {page}'


def words_of_tests(files):
    """What can be the name of a block. Leaves out comments, and the CMake files, which only provide a block."""
    words = set()
    for file in files:
        if file.parts[0] not in ('.ci', 'tests'):
            continue
        code = COMMENT.sub('', file.read_text(errors='replace'))
        if file.suffix in ('.cc', '.h', '.py'):
            words.update(re.findall(r'''(?:["']|"blocks/)(\w+)(?=["']|\.inc")''', code))
        elif file.suffix in ('', '.sh') and 'block.sh' in code:
            words.update(re.findall(r'\w+', code))
    return words


def check_fence(page, fence):
    parts = FENCE.fullmatch(fence)
    if not parts:
        yield f'{page}: write the fence "{fence}" as "LANGUAGE" or "LANGUAGE name=two_or_more_words"'
    elif page.parts[0] in ('README.md', 'docs'):
        language, name = parts.groups()
        if not language:
            yield f'{page}: a block of code has no language'
        elif language not in RUNNABLE | NOT_RUN:
            yield f'{page}: for the language {language}, write one of {", ".join(sorted(RUNNABLE | NOT_RUN))}'
        elif language in RUNNABLE and not name:
            yield f'{page}: a block of {language} has no name; add name=... to its fence, and run it in a test'


def check_blocks(pages, tested):
    places = collections.defaultdict(list)
    for page in pages:
        if OTHER_FENCE.search(BLOCK.sub('', page.read_text())):
            yield f'{page}: a block must begin and end with ```, and stand outside a quotation'
        for fence in BLOCK.findall(page.read_text()):
            yield from check_fence(page, fence)
            if name := fence.partition(' name=')[2]:
                places[name].append(str(page))
    for name, where in places.items():
        if len(where) > 1:
            yield f'several blocks have the name {name}: {", ".join(where)}'
        if name not in tested:
            yield f'{where[0]}: no test names the block {name}'


def check_width(page):
    """A table, an indented command and a line of one word cannot be wrapped."""
    for line in BLOCK.sub('', page.read_text()).splitlines():
        if len(line) > 120 and not line.startswith(('|', '    ')) and ' ' in INLINE_CODE.sub('', line).strip():
            yield f'{page}: wrap this line at 120 columns: {line[:40]}'


def check_tree():
    listed = subprocess.check_output(['git', 'ls-files', '-coz', '--exclude-standard'], text=True).split('\0')
    files = [file for file in map(Path, listed) if file.is_file() and not file.name.startswith('check_manual')]
    pages = [file for file in files if file.suffix == '.md']
    for file in files:
        yield from check_links(file)
    for page in pages:
        yield from check_width(page)
    yield from check_index(pages)
    yield from check_blocks(pages, words_of_tests(file for file in files if file != EXTRACTOR))


if __name__ == '__main__':
    os.chdir(sys.argv[1] if sys.argv[1:] else Path(__file__).resolve().parents[2])
    sys.exit('\n'.join(check_tree()) or 0)
