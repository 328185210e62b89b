"""Tests `cordboard-install-whisper` of the Debian package in a temporary folder, with stubs for system commands."""

import os
import shutil
import subprocess
import tempfile
import unittest
from pathlib import Path

PACKAGE = Path(__file__).resolve().parents[1] / "programs" / "cordboard" / "package"
STT = ["CORDBOARD_STT_URL=http://[::1]:8178", "CORDBOARD_STT_EMBEDDINGS_URL=http://[::1]:8178"]
TTS = ["CORDBOARD_TTS_URL=http://[::1]:8178", "CORDBOARD_TTS_VOICES=en=en,de=de"]
STUBS = {
    "bin/id": "echo 0",
    "bin/python3": "true",
    "bin/runuser": 'shift 3; exec "$@"',
    "bin/systemctl": 'echo "systemctl $*" >> "$DPKG_ROOT/log"',
    # The engine's last argument is the file for its settings.
    "usr/lib/cordboard/whisper/run.sh": 'echo "run.sh $*" >> "$DPKG_ROOT/log"; cp "$DPKG_ROOT/settings" "${@: -1}"',
}


class InstallCommandTest(unittest.TestCase):
    """Starts from the settings of a new installation."""

    def setUp(self) -> None:
        """Lays out the package's files."""
        self.root = Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.node, self.worker = (self.root / "etc" / "cordboard" / name for name in ("node.env", "worker.env"))
        for folder in ("etc/cordboard", "var/lib/cordboard-whisper", "usr/lib/cordboard/whisper", "bin"):
            (self.root / folder).mkdir(parents=True)
        for file in PACKAGE.glob("*.env"):
            shutil.copy(file, self.node.parent)
        for name, script in STUBS.items():
            (self.root / name).write_text(f"#!/bin/bash\n{script}\n")
            (self.root / name).chmod(0o755)

    def test_engine_is_started_and_used(self) -> None:
        """A second run replaces the settings of the first, and restarts nothing but the engine."""
        self.node.with_name("whisper.env").write_text('WHISPER_OPTIONS="--host ::1"\n')
        self.assertEqual(self._install([*STT, "CORDBOARD_NODES=elsewhere"]), 0)
        self.assertEqual(self._added(self.node), STT)
        self.worker.write_text(self.worker.read_text().replace("# END", "CORDBOARD_LOG=debug\n# END"))
        self.assertEqual(self._install(STT + TTS), 0)
        self.assertEqual(self._added(self.node), STT + TTS)
        self.assertEqual(self._added(self.worker), ["CORDBOARD_LOG=debug", *STT, *TTS])
        log = (self.root / "log").read_text().splitlines()
        self.assertTrue(log[0].startswith("run.sh --host ::1 --prepare"), log)
        self.assertEqual({line for line in log if "restart" in line}, {"systemctl restart cordboard-whisper"})

    def test_other_engines_stay_in_use(self) -> None:
        """A process with both a command and a URL would refuse to start."""
        for file, line in ((self.node, "CORDBOARD_TTS_COMMAND=piper"), (self.worker, "CORDBOARD_STT_URL=http://own")):
            file.write_text(file.read_text() + line)
        self.assertEqual(self._install(STT + TTS), 0)
        self.assertEqual(self._added(self.node), ["CORDBOARD_TTS_COMMAND=piper", *STT])
        self.assertEqual(self._added(self.worker), ["CORDBOARD_STT_URL=http://own", *TTS])

    def test_failed_download_changes_nothing(self) -> None:
        """The node keeps its settings, and the service is not enabled."""
        (self.root / "usr/lib/cordboard/whisper/run.sh").write_text("#!/bin/sh\nexit 1\n")
        self.assertEqual(self._install(STT), 1)
        self.assertEqual(self._added(self.node), [])
        self.assertFalse((self.root / "log").exists())

    def _install(self, settings: list[str]) -> int:
        (self.root / "settings").write_text("".join(f"{line}\n" for line in settings))
        environment = {"DPKG_ROOT": str(self.root), "PATH": f"{self.root}/bin:{os.environ['PATH']}"}
        command = [PACKAGE / "cordboard-install-whisper"]
        return subprocess.run(command, env=environment, stdout=subprocess.DEVNULL, check=False).returncode

    def _added(self, file: Path) -> list[str]:
        """Returns the settings that follow the packaged ones, which must be intact."""
        packaged, text = (PACKAGE / file.name).read_text(), file.read_text()
        self.assertTrue(text.startswith(packaged), text)
        return [line for line in text.removeprefix(packaged).splitlines() if line.startswith("CORDBOARD_")]
