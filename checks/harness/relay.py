"""What stands between replicas: a relay before each, which knows who dials and can stop passing things on.

A replica dials from a loopback address of its own and clients from the usual one, so every connection belongs to a
*link* from one to another, which can be cut without touching the others. A link that is `silent` behaves as a cable
that was pulled: what was sent waits and arrives late, or, after as long as systems usually try, never; a new connection
gets no answer. A link that is `severed` breaks at once, and again at each attempt. All of 127.0.0.0/8 has to be this
machine, as it is on Linux.
"""

import asyncio
import collections
import threading

SILENCE_MAX = 10  # Seconds for which a silent link keeps what was sent before its connections break.
FIRST_ADDRESS = 10  # The last byte of the address from which replica 0 dials.


class Link:
    """All connections from one to another."""

    def __init__(self):
        self.state = "open"
        self.is_open = asyncio.Event()
        self.is_open.set()
        self.connections = set()

    def set(self, state):
        """Changes what becomes of what is sent."""
        self.state = state
        if state == "open":
            self.is_open.set()
        else:
            self.is_open.clear()
            delay = SILENCE_MAX if state == "silent" else 0
            asyncio.get_running_loop().call_later(delay, self.cut, list(self.connections))

    def cut(self, connections):
        """Breaks connections, unless all is well again."""
        if self.state != "open":
            for writer in connections:
                writer.transport.abort()


class Relays:
    """A relay before every replica of a cluster that was not started yet. All links are open."""

    def __init__(self, cluster):
        self.size, self.loop = cluster.size, asyncio.new_event_loop()
        self.links = collections.defaultdict(Link)  # By who dials, a replica or "client", and which replica.
        threading.Thread(target=self.loop.run_forever, daemon=True).start()
        for replica in range(cluster.size):
            known, hidden = cluster.base_port + replica, cluster.base_port + 2 * cluster.size + replica
            with open(f"{cluster.path}/cluster/replica-{replica}/replica.toml", "a", encoding="utf-8") as settings:
                settings.write(f'listen = "127.0.0.1:{hidden}"\noutgoing = "127.0.0.{FIRST_ADDRESS + replica}"\n')
            self.do(self.listen(replica, known, hidden))

    def do(self, work):
        """Has the thread of the relays do something, and waits for it."""
        return asyncio.run_coroutine_threadsafe(work, self.loop).result()

    def dialler(self, host, port):
        """Who dials from this address: a replica, or "client"."""
        replica = int(host.rpartition(".")[2]) - FIRST_ADDRESS
        return replica if replica >= 0 else "client"

    async def listen(self, replica, known, hidden):
        """Passes on what comes for a replica to where it listens."""

        async def serve(near_reader, near):
            link, ends = self.links[self.dialler(*near.get_extra_info("peername")), replica], {near}
            link.connections.add(near)
            try:
                if link.state != "severed":
                    await asyncio.wait_for(link.is_open.wait(), SILENCE_MAX)
                    far_reader, far = await asyncio.open_connection("127.0.0.1", hidden)
                    ends.add(far)
                    link.connections.add(far)
                    ways = [pass_on(link, near_reader, far), pass_on(link, far_reader, near)]
                    await asyncio.wait(map(asyncio.ensure_future, ways), return_when=asyncio.FIRST_COMPLETED)
            except OSError, TimeoutError:
                pass  # What breaks, ends; who dialled sees it.
            for end in ends:
                end.close()
            link.connections -= ends

        await asyncio.start_server(serve, "127.0.0.1", known)

    def cut_off(self, replica, ways, state):
        """Puts the links of a replica into a state: those on which it is heard (`outgoing`), those on which it hears
        (`incoming`), or both."""

        async def cut_off():
            others = [other for other in range(self.size) if other != replica]
            outgoing = [(replica, other) for other in others]
            incoming = [(other, replica) for other in [*others, "client"]]
            for link in outgoing * (ways != "incoming") + incoming * (ways != "outgoing"):
                self.links[link].set(state)

        self.do(cut_off())


async def pass_on(link, reader, writer):
    """Passes on what comes, as long as the connection lives, and waits while the link is not open."""
    try:
        while piece := await reader.read(65536):
            await link.is_open.wait()
            writer.write(piece)
            await writer.drain()
    except OSError:
        pass
