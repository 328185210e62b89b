"""An agent's and a caller's softphone (baresip), which speak sentences from a text-to-speech engine."""

import subprocess
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

from lan import run


@contextmanager
def softphone(folder: Path, address: str, port: int, account: str, sentence: str, dial: str = "") -> Iterator[None]:
    """Run a softphone that says the sentence in its call, and hangs up if it has dialled. Its log is in `folder`."""
    folder.mkdir()
    run("espeak-ng", "-s", "140", "-w", folder / "sentence.wav", sentence)
    # baresip hangs up at the end of its file, so the agent's file ends with a long silence.
    speech = folder / "speech.wav"
    run("sox", folder / "sentence.wav", "-r", "8000", "-c", "1", "-b", "16", speech, "pad", "3", "2" if dial else "120")

    config = [
        "module_path /usr/lib/baresip/modules",
        "module g711.so",
        "module aufile.so",
        "module_tmp uuid.so",
        "module_app account.so",
        "module_app menu.so",
        f"sip_listen {address}:{port}",
        f"net_interface {address}",
        f"rtp_ports {port + 20000}-{port + 20009}",
        f"audio_source aufile,{speech}",
    ]
    (folder / "config").write_text("\n".join(config) + "\n")
    (folder / "accounts").write_text(account + "\n")
    (folder / "contacts").write_text("")

    flags = ["-e", f"/dial {dial}"] if dial else []
    with (folder / "log").open("wb") as log:
        process = subprocess.Popen(["baresip", "-f", folder, *flags], stdin=subprocess.DEVNULL, stdout=log, stderr=log)
    try:
        yield
    finally:
        process.terminate()
        process.wait()
