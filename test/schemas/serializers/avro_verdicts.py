"""Runs the compatibility tests of Apache Avro's package, and prints each pair that they compare, with its verdict."""

import json
import unittest

from avro import compatibility
from avro.test import test_compatibility

verdicts = {}


class Recorder:
    def get_compatibility(self, reader, writer):
        result = compatibility.ReaderWriterCompatibilityChecker().get_compatibility(reader, writer)
        verdicts[str(reader), str(writer)] = result.compatibility.name == "compatible"
        return result


test_compatibility.ReaderWriterCompatibilityChecker = Recorder
assert unittest.main(test_compatibility, exit=False).result.wasSuccessful()
print(json.dumps([[*pair, verdict] for pair, verdict in verdicts.items()]))
