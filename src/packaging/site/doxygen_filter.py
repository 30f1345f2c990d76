"""Prints a header with its plain comments as those of Doxygen. Their text stays text."""
import itertools
import re
import sys
from pathlib import Path


def escape(text: str) -> str:
    return re.sub(r'[\\@&$#<>%"]|(?<=-)-', r'\\\g<0>', text)


def prose(text: str) -> str:
    text = re.sub(r'`([^`]+)`', r'<tt>\1</tt>', escape(text))
    text = re.sub(r'\b(?=https?://(host|HOST))', '%', text)  # no link
    return re.sub(r'(docs/[\w/]+)\.md', r'<a href="../\1.html">\g<0></a>', text)


def comment(lines: list[str]) -> list[str]:
    """Lines with a run of spaces are code or a table, unless they continue an item of a list."""
    result: list[str] = []
    in_list = False

    def is_aligned(line: str) -> bool:
        nonlocal in_list
        in_list = line.startswith('- ') or (in_list and line.startswith('  '))
        return '  ' in line and not in_list

    for aligned, group in itertools.groupby(lines, is_aligned):
        text = '\n'.join(group)
        result += (f'\n\\verbatim\n{text}\n\\endverbatim\n' if aligned else prose(text)).split('\n')
    return result


def code(line: str) -> str:
    """A comment after a declaration describes that declaration."""
    found = re.fullmatch(r'(.*[;,}\w])  +// (?!namespace|NOLINT)(.*)', line)
    return f'{found[1]}  ///< {prose(found[2])}' if found else line


def block(command: str, lines: list[str]) -> str:
    # A word joiner keeps a text such as "orders/*" from nesting or ending the comment.
    text = re.sub(r'(?<=/)(?=\*)|(?<=\*)(?=/)', '\u2060', '\n'.join(comment(lines)))
    return f'/** {command}\n{text}\n*/'


def convert(path: Path) -> str:
    # Users write the aliases of these namespaces.
    header = path.read_text().replace('over_grpc', 'grpc').replace('for_testing', 'testing')
    header = re.sub(r'\A// SPDX.*\n', '', header)
    header = re.sub(r'^ *friend (class|struct) .*\n', '', header, flags=re.M)
    # An example often stands at the top of the header.
    name = '/'.join(path.parts[path.parts.index('include', -4) + 1:])
    header = re.sub(r'^(//.*\n)(?=(template.*\n)?class )', rf'\1//\n// See also the top of {name}.\n', header,
                    flags=re.M)
    result: list[str] = []
    in_section = False
    for is_comment, group in itertools.groupby(header.split('\n'), lambda line: line.lstrip().startswith('//')):
        if not is_comment:
            result += map(code, group)
            continue
        lines = [line.lstrip()[3:] for line in group if 'NOLINT' not in line]
        if not lines:
            continue
        if not lines[0].startswith('---- '):
            result.append(block('' if result else '@file', lines))
        elif path.name == 'c.h':  # it has no classes that would sort its functions
            result += ['/** @} */'] * in_section + [block(f'@name {lines[0][5:]}', lines[1:]), '/** @{ */']
            in_section = True
    return '\n'.join(result + ['/** @} */'] * in_section)


if __name__ == '__main__':
    print(convert(Path(sys.argv[1])))
