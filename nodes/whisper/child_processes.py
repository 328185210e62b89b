"""Runs the models in child processes.

A lane has processes instead of threads, so that a background job at low CPU priority never holds Python's global
interpreter lock while a live job needs it.
"""

import multiprocessing
import os
import signal
import threading
from concurrent.futures import ProcessPoolExecutor


def create_pool(processes: int, niceness: int) -> ProcessPoolExecutor:
    """Returns a pool whose processes start on first use, and exit with this one."""
    context = multiprocessing.get_context("spawn")
    return ProcessPoolExecutor(processes, context, initializer=_start_process, initargs=(niceness,))


def _start_process(niceness: int) -> None:
    os.nice(niceness)
    signal.signal(signal.SIGINT, signal.SIG_DFL)
    threading.Thread(target=_exit_with_parent, daemon=True).start()


def _exit_with_parent() -> None:
    if parent := multiprocessing.parent_process():
        parent.join()
        os._exit(0)
