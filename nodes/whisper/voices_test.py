"""Tests how voices are found, without Piper and without a network."""

import contextlib
import io
import json
import sys
import tempfile
import unittest
from pathlib import Path
from typing import Any
from unittest import mock

from voices import Voice, find_voices


class VoicesTest(unittest.TestCase):
    """Uses a temporary cache, and a Hugging Face Hub from which every download fails."""

    def setUp(self) -> None:
        """Creates the cache and captures the warnings."""
        self.cache = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.warnings = self.enterContext(contextlib.redirect_stderr(io.StringIO()))
        self.download = mock.Mock(side_effect=OSError("no route to host"))
        self.enterContext(mock.patch.dict(sys.modules, huggingface_hub=mock.Mock(hf_hub_download=self.download)))

    def test_unusable_voices_leave_the_others(self) -> None:
        """Each of them causes a warning, and neither a downloaded voice nor an unused fallback needs the network."""
        english = self._write("en/en_GB/cori/high/en_GB-cori-high.onnx", {"language": {"family": "en"}})
        damaged = self._write("damaged.onnx", [])
        sources = f"de_DE-thorsten-medium, alloy,{damaged},{self.cache}/missing.onnx,en_GB-cori-high,en_US-john-medium"
        self.assertEqual(find_voices(sources, self.cache), {"en": Voice("en", english)})
        self.assertEqual(self.warnings.getvalue().count("warning: continuing without the voice"), 4)
        self.assertIn("no route to host", self.warnings.getvalue())
        self.download.assert_called_once()

    def test_exported_voices_are_found_in_their_folder(self) -> None:
        """The first voice of a language is used, and its model card goes with it."""
        first, second = (self._write(f"own/{name}.onnx", {"espeak": {"voice": "de-at"}}) for name in ("b", "a"))
        first.with_name("MODEL_CARD").write_text("CC0")
        for voice in find_voices(f"{first},{second}", self.cache).values():
            voice.export(self.cache / "export")
        exported = self.cache / "export" / "b" / "b.onnx"
        self.assertEqual(find_voices(str(self.cache / "export"), self.cache), {"de": Voice("de", exported)})
        self.assertEqual(exported.with_name("MODEL_CARD").read_text(), "CC0")

    def test_empty_list_selects_no_voice(self) -> None:
        """An empty path would otherwise be the current folder."""
        self._write("voice.onnx", {"language": {"family": "en"}})
        with contextlib.chdir(self.cache):
            self.assertEqual(find_voices("", self.cache), {})

    def _write(self, name: str, config: Any) -> Path:
        model = self.cache / name
        model.parent.mkdir(parents=True, exist_ok=True)
        model.write_bytes(b"")
        Path(f"{model}.json").write_text(json.dumps(config))
        return model
