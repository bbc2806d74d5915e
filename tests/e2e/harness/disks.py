# SPDX-License-Identifier: Apache-2.0
"""Small file systems that tests mount and fill. A test that uses them is skipped without root."""
import contextlib
import os
import shutil
import subprocess

import pytest


def mount(*args):
    return os.geteuid() == 0 and subprocess.run(["mount", *map(str, args)], check=False, stderr=subprocess.DEVNULL).returncode == 0


@contextlib.contextmanager
def mounted(folder, *args):
    if not mount(*args, folder):
        pytest.skip("needs root that may mount")
    try:
        yield
    finally:
        subprocess.run(["umount", str(folder)], check=True)


def fill(folder):
    """Keeps the disk full until free(). A program that replaces or deletes a file would get its space back, so each file gets a second name."""
    filler = folder / "filler"
    filler.mkdir()
    with open(filler / "bytes", "wb", buffering=0) as f:
        before = None
        while before != (before := (f.tell(), len(os.listdir(filler)))):
            for path in [path for path in folder.rglob("*") if path.parent != filler and path.is_file()]:
                with contextlib.suppress(FileNotFoundError, FileExistsError):
                    os.link(path, filler / str(path.stat().st_ino))
            with contextlib.suppress(OSError):
                while True:
                    f.write(b"x" * 512)


def free(folder):
    shutil.rmtree(folder / "filler")


@pytest.fixture(name="small_disk")
def fixture_small_disk(tmp_path):
    """A folder with 256 KiB of room."""
    folder = tmp_path / "disk"
    folder.mkdir()
    if os.geteuid() != 0 or subprocess.run(["mount", "-t", "tmpfs", "-o", "size=256k", "tmpfs", str(folder)],
                                           check=False, stderr=subprocess.DEVNULL).returncode:
        pytest.skip("needs root that may mount a tmpfs")
    yield folder
    subprocess.run(["umount", str(folder)], check=True)
