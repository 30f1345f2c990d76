"""Compares the binary interface of c.h and libtenure_c with the one in interface.txt.

    interface.py LIBRARY [--print]

A released line never changes. After you have added something, append the lines that this script asks for.
"""
import pathlib
import re
import subprocess
import sys

HERE = pathlib.Path(__file__).parent
HEADER = HERE / '../../include/tenure/c.h'


def output(*command):
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


def without_names(parameters):
    """Parameters can be renamed."""
    return re.sub(r'(?<=[* ])\w+(?=[,)])', '', parameters).replace(' ,', ',').replace(' )', ')')


def lines_of(library):
    """One line for each symbol, constant, field and function. A field's place and type give its offset."""
    yield 'soname ' + re.search(r'soname: \[(.*)\]', output('readelf', '-d', library))[1]
    versions = {}
    for line in output('nm', '-D', '--defined-only', library).splitlines():
        _, kind, symbol = line.split()
        if kind != 'A':
            name, _, versions[name] = symbol.partition('@@')
    text = re.sub(r'//.*|\nstatic inline[^}]*}[^}]*}|\nextern "C" {|\n}  // extern.*', '', HEADER.read_text())
    yield from (f'constant {name} {value}' for name, value in re.findall(r'#define (\w+) (\w+)', text)
                if name != 'TENURE_C_VERSION')
    text = ' '.join(re.sub(r'#.*', '', text).split())
    for body in re.findall(r'enum {(.*?)};', text):
        yield from ('constant ' + each.strip().replace(' = ', ' ') for each in body.split(','))
    for body, name in re.findall(r'typedef struct \w+ {(.*?)} (\w+);', text):
        for place, field in enumerate(body.split(';')[:-1]):
            head, between, parameters = field.strip().partition(')(')
            yield f'field {name} {place} {head}{between}{without_names(parameters)}'
    for declaration in re.sub(r'(enum|typedef struct \w+) {.*?}[ \w]*;', '', text).split(';')[:-1]:
        head, is_function, parameters = declaration.strip().partition('(')
        if is_function:
            version = versions.pop(head.split()[-1], 'NOT EXPORTED')
            yield f'function {version} {head}({without_names(parameters)}'
        else:
            yield head
    yield from (f'symbol {name} is not in the header' for name in versions)


def main():
    found = list(lines_of(sys.argv[1]))
    if '--print' in sys.argv:
        return print(*found, sep='\n')
    recorded = (HERE / 'interface.txt').read_text().splitlines()
    faults = [f'changed or gone, which breaks programs: {line}' for line in recorded if line not in found]
    faults += [f'not in interface.txt: {line}' for line in found if line not in recorded]
    needed = output('readelf', '-d', sys.argv[1])
    faults += [f'the library loads {name}' for name in re.findall(r'lib(?:grpc|gpr|protobuf)[^\]]*', needed)]
    sys.exit('\n'.join(faults) or None)


main()
