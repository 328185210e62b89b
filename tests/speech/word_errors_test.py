"""Tests the counting of word errors."""

import unittest

from word_errors import count_errors


class WordErrorsTest(unittest.TestCase):
    """Compares references with transcripts."""

    def test_spelling_of_a_number_is_no_error(self) -> None:
        """Whisper writes numbers in figures, and the references have words."""
        for reference, transcript in [
            ("january twelfth nineteen sixty six", "January 12th, 1966."),
            ("one five two oh five", "152-05"),
            ("two hundred twenty seven", "227"),
            ("ten five", "10 5"),
        ]:
            self.assertEqual(count_errors(reference, transcript), 0, reference)

    def test_substitutions_insertions_and_deletions_count(self) -> None:
        """Each digit counts as a word."""
        self.assertEqual(count_errors("Where is my order?", "Wear my order now"), 3)
        self.assertEqual(count_errors("one twenty", "120 120"), 3)
        self.assertEqual(count_errors("Where is my order?", ""), 4)


if __name__ == "__main__":
    unittest.main()
