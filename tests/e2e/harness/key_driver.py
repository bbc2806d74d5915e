# SPDX-License-Identifier: Apache-2.0
"""dns/key and dns/parent without gtmd, by tests/support/programs/key_driver.c."""
import subprocess

from harness import BUILD


def drive(*args, stdin=b"", code=0):
    """What it printed."""
    done = subprocess.run([BUILD / "tests" / "key_driver", *map(str, args)], input=stdin, capture_output=True, timeout=120, check=False)
    assert done.returncode == code and not done.stderr, (args, done)
    return done.stdout.decode()


def refused(*args, **kw):
    """Its error."""
    return drive(*args, code=1, **kw)


def tag_of(path):
    return int(str(path).rsplit("+", 1)[1])
