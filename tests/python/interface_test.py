"""The package declares the C interface as it is recorded. ctypes itself would notice no difference."""
import ctypes
import pathlib
import re
import runpy
import unittest
from unittest import mock

from tenure import __version__, _c, errors

ROOT = pathlib.Path(__file__).parents[2]
RECORDED = (ROOT / 'tests/c/interface.txt').read_text()
LETTERS = {'void': '-', 'tenure_slice': 's', 'int64_t': 'm', 'tenure_code': 'c', 'bool': 'b', 'uint32_t': 'u',
           'uint64_t': 'U', 'size_t': 'U'}


def letter_of(c_type):
    return 'p' if '*' in c_type else LETTERS[c_type]


class Interface(unittest.TestCase):
    def test_functions(self):
        for name, signature in _c.SIGNATURES.items():
            result, parameters = re.search(rf'^function \S+ (.*) tenure_{name}\((.*)\)$', RECORDED, re.M).groups()
            self.assertEqual(signature, ''.join(map(letter_of, [result, *parameters.split(', ')])), name)

    def test_import_says_what_to_install_if_the_library_lacks_a_function(self):
        functions = {f'tenure_{name}' for name in _c.SIGNATURES}
        for missing in functions:
            with mock.patch('ctypes.CDLL', return_value=mock.Mock(spec=list(functions - {missing}))):
                with self.assertRaisesRegex(ImportError, f"{missing}.*Install Tenure's wheel"):
                    runpy.run_path(_c.__file__, run_name='tenure._c')

    def test_structs(self):
        structs = [each for each in ctypes.Structure.__subclasses__() if each in vars(_c).values()]
        self.assertEqual(len(structs), 9)
        for struct in structs:
            name = 'tenure' + re.sub('([A-Z])', r'_\1', struct.__name__).lower()
            for place, (field, kind) in enumerate(struct._fields_):
                recorded = re.search(rf'^field {name} {place} (.*)$', RECORDED, re.M)[1]
                self.assertRegex(recorded, rf' {field}$|\(\*{field}\)')
                expected = _c._TYPES[letter_of(recorded.removesuffix(f' {field}'))]
                self.assertEqual(ctypes.sizeof(kind), ctypes.sizeof(expected), recorded)

    def test_codes(self):
        for code in range(1, 17):
            name = re.sub('([A-Z])', r'_\1', errors.BY_CODE[code].__name__).upper()
            self.assertIn(f'constant TENURE{name} {code}\n', RECORDED)

    def test_version(self):
        version = ctypes.CFUNCTYPE(ctypes.c_char_p)(('tenure_version', _c.lib))().decode()
        self.assertEqual(__version__, version)
        for folder in 'python', 'packaging/python':
            self.assertIn(f'version = "{version}"', (ROOT / f'src/{folder}/pyproject.toml').read_text())


unittest.main()
