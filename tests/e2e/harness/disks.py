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


def link_all(folder, into):
    """Gives each file a second name. Returns whether a file had none yet."""
    before = len(os.listdir(into))
    for path in [os.path.join(at, name) for at, _, names in os.walk(folder) if at != str(into) for name in names]:
        with contextlib.suppress(FileNotFoundError, FileExistsError):
            os.link(path, into / str(os.stat(path).st_ino))
    return len(os.listdir(into)) > before


def write_until_full(f):
    """Returns whether there was any space."""
    before = f.tell()
    with contextlib.suppress(OSError):
        while True:
            f.write(b"x" * 512)
    return f.tell() > before


def fill(folder):
    """Fills the disk until free() is called. Each file gets a second name, so that replacing or deleting it frees no space."""
    filler = folder / "filler"
    filler.mkdir()
    with open(filler / "bytes", "wb", buffering=0) as f:
        while link_all(folder, filler) or write_until_full(f):
            pass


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
