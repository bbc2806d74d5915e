# SPDX-License-Identifier: Apache-2.0
"""The history that tests/support/programs/wan_clients.c prints, and the checks on it. It knows nothing of gtm.

Regions and members are the numbers 0 to 2, and times are Unix times. One thread may add lines while another asks.
"""
import bisect
import collections
import itertools
import math

Ack = collections.namedtuple("Ack", "kind region begun ended id member timeline")
Failure = collections.namedtuple("Failure", "kind region begun ended")
Read = collections.namedtuple("Read", "region begun standby newest")
Answer = collections.namedtuple("Answer", "region at name regions")


def longest_gap(acks, begin, end):
    """The longest time without an acknowledgement that touches begin..end. A gap that is still open counts until the end."""
    times = sorted(a.ended for a in acks)
    if not times or times[0] > begin:
        times.insert(0, begin)
    if times[-1] < end:
        times.append(end)
    return max(b - a for a, b in itertools.pairwise(times) if b > begin and a < end)


class History:
    def __init__(self):
        self.acks, self.failures, self.reads, self.answers = [], [], [], []

    def take(self, line):
        what, *w = line.split()
        if what == "ack":
            self.acks.append(Ack(w[0], int(w[1]), float(w[2]), float(w[3]), *map(int, w[4:])))
        elif what == "failed":
            self.failures.append(Failure(w[0], int(w[1]), float(w[2]), float(w[3])))
        elif what == "read":
            self.reads.append(Read(int(w[0]), float(w[1]), w[2] == "t", int(w[3])))
        else:
            self.answers.append(Answer(int(w[0]), float(w[1]), w[2], w[3]))

    def since(self, moment):
        """The acknowledgements that arrived after that moment."""
        return self.acks[bisect.bisect(self.acks, moment, key=lambda a: a.ended):]

    def lost(self, present, before):
        """The writes that were acknowledged before that time, and whose ids are not among those present."""
        return [a for a in self.acks if a.ended < before and a.id not in present]

    def second_primary(self):
        """The writes that a deposed primary acknowledged although they began after a later timeline had acknowledged one,
        and those that a second member acknowledged on the same timeline."""
        first, owner, wrong = {}, {}, []
        for a in sorted(self.acks, key=lambda a: a.ended):
            first.setdefault(a.timeline, a.ended)
            if owner.setdefault(a.timeline, a.member) != a.member or any(t > a.timeline and at < a.begun for t, at in first.items()):
                wrong.append(a)
        return wrong

    def stale_reads(self, begin):
        """The reads from a server that called itself the primary, and lacked a row that another member had acknowledged before."""
        acks = self.since(begin)
        return [r for r in self.reads if r.begun > begin and not r.standby and
                any(a.ended < r.begun and a.member != r.region and a.id > r.newest for a in acks)]

    def answer(self, region, name, before=math.inf):
        """The last change of what that region's node answers for the name."""
        return next((a for a in reversed(self.answers) if (a.region, a.name) == (region, name) and a.at < before), None)
