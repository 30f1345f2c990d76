"""Prints a header with its plain comments as those of Doxygen. Their text stays text."""
import itertools
import re
import sys
from pathlib import Path


def escape(text: str) -> str:
    return re.sub(r'[\\@&$#<>%"]|(?<=-)-', r'\\\g<0>', text)


def prose(text: str) -> str:
    text = re.sub(r'`([^`]+)`', r'<tt>\1</tt>', escape(text))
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
    found = re.fullmatch(r'(.*[;,}])  +// (?!namespace|NOLINT)(.*)', line)
    return f'{found[1]}  ///< {prose(found[2])}' if found else line


def convert(header: str) -> str:
    # Users write the aliases of these namespaces.
    header = header.replace('over_grpc', 'grpc').replace('for_testing', 'testing')
    header = re.sub(r'^ *friend (class|struct) .*\n', '', header, flags=re.M)
    result: list[str] = []
    for is_comment, group in itertools.groupby(header.split('\n'), lambda line: line.lstrip().startswith('//')):
        if not is_comment:
            result += map(code, group)
            continue
        lines = [line.lstrip()[3:] for line in group]
        lines = [line for line in lines if not line.startswith(('----', 'NOLINT'))]
        if lines:
            # A word joiner keeps a text such as "orders/*" from nesting or ending the comment.
            text = re.sub(r'(?<=/)(?=\*)|(?<=\*)(?=/)', '\u2060', '\n'.join(comment(lines)))
            result.append(f'/** {"" if result else "@file"}\n{text}\n*/')
    return '\n'.join(result)


if __name__ == '__main__':
    print(convert(Path(sys.argv[1]).read_text()))
