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
    """Fills the disk until free() is called. Each file gets a second name, so that replacing or deleting it frees no space."""
    filler = folder / "filler"
    filler.mkdir()
    with open(filler / "bytes", "wb", buffering=0) as f:
        before = None
        while before != (before := (f.tell(), len(os.listdir(filler)))):
            for path in [os.path.join(at, name) for at, _, names in os.walk(folder) if at != str(filler) for name in names]:
                with contextlib.suppress(FileNotFoundError, FileExistsError):
                    os.link(path, filler / str(os.stat(path).st_ino))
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
