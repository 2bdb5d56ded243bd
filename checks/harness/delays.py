"""Makes loopback as slow as a long cable, without the rights that `tc netem` needs.

The relay shares its machine with the cluster that is measured. So it uses callbacks and one buffer for all reads, which
cost far less than asyncio's streams."""

import asyncio
import socket
import threading
from collections import deque
from typing import Self, cast

from harness.cluster import Cluster
from harness.manual import Manual

FAR = (
    0.075  # Seconds in each direction with `--far`. Kubernetes asks for progress more often than once in a round trip.
)
PIECE_BYTES = 1 << 16
PIECES_MAX = 1024  # The pieces that are under way in one direction of a connection.


class End(asyncio.BufferedProtocol):
    """One of the two sockets of a relayed connection. What it receives leaves through the other one later."""

    transport: asyncio.Transport
    other: End

    def __init__(self, delays: Delays) -> None:
        self.delays = delays
        self.under_way = 0

    async def attach(self, connection: socket.socket) -> None:
        """Begins to read a connected socket."""
        connection.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        await self.delays.loop.create_connection(lambda: self, sock=connection)

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast(asyncio.Transport, transport)
        self.delays.ends.add(self)

    def get_buffer(self, sizehint: int) -> memoryview:
        return self.delays.buffer

    def buffer_updated(self, nbytes: int) -> None:
        self.under_way += 1
        if self.under_way == PIECES_MAX:
            self.transport.pause_reading()
        self.delays.carry(self, bytes(self.delays.buffer[:nbytes]))

    def connection_lost(self, exc: Exception | None) -> None:
        self.delays.ends.discard(self)
        self.delays.carry(self, b"")

    def deliver(self, piece: bytes) -> None:
        """Passes a piece on. An empty piece stands for the end of the connection."""
        if not piece:
            self.other.transport.close()
            return
        self.under_way -= 1
        self.transport.resume_reading()
        if not self.other.transport.is_closing():
            self.other.transport.write(piece)


class Delays:
    """Passes connections on from ports to other ports. Every byte takes `seconds` longer, in both directions."""

    def __init__(self, routes: dict[int, int], seconds: float) -> None:
        self.routes, self.seconds = routes, seconds
        self.is_listening, self.must_end = threading.Event(), threading.Event()
        self.thread = threading.Thread(target=lambda: asyncio.run(self.serve()), daemon=True)
        self.buffer = memoryview(bytearray(PIECE_BYTES))
        # All pieces take the same time, so they are due in the order of their arrival, and one timer is enough.
        self.cable: deque[tuple[float, End, bytes]] = deque()
        self.ends: set[End] = set()

    def __enter__(self) -> Self:
        self.thread.start()
        self.is_listening.wait(10)
        return self

    def __exit__(self, *_: object) -> None:
        self.must_end.set()
        self.thread.join(10)

    async def serve(self) -> None:
        """Listens until it is told to end."""
        self.loop = asyncio.get_running_loop()
        listeners = [
            asyncio.create_task(self.accept(socket.create_server(("127.0.0.1", port)), target))
            for port, target in self.routes.items()
        ]
        self.is_listening.set()
        await asyncio.to_thread(self.must_end.wait)
        for listener in listeners:
            listener.cancel()
        for end in self.ends:
            end.transport.abort()

    async def accept(self, listener: socket.socket, target: int) -> None:
        """Connects each caller with the port `target`."""
        listener.setblocking(False)
        with listener:
            async with asyncio.TaskGroup() as callers:
                while True:
                    near, _ = await self.loop.sock_accept(listener)
                    callers.create_task(self.connect(near, target))

    async def connect(self, near: socket.socket, target: int) -> None:
        """Connects one caller, or hangs up if nobody listens at the port `target`."""
        far = socket.socket()
        far.setblocking(False)
        try:
            await self.loop.sock_connect(far, ("127.0.0.1", target))
        except OSError:
            near.close()
            far.close()
            return
        near_end = End(self)
        far_end = End(self)
        near_end.other = far_end
        far_end.other = near_end
        await asyncio.gather(near_end.attach(near), far_end.attach(far))

    def carry(self, source: End, piece: bytes) -> None:
        """Puts a piece on its way."""
        due = self.loop.time() + self.seconds
        if not self.cable:
            self.loop.call_at(due, self.deliver_due)
        self.cable.append((due, source, piece))

    def deliver_due(self) -> None:
        """Delivers the pieces whose time has come."""
        now = self.loop.time()
        while self.cable and self.cable[0][0] <= now:
            _, source, piece = self.cable.popleft()
            source.deliver(piece)
        if self.cable:
            self.loop.call_at(self.cable[0][0], self.deliver_due)


def relay(cluster: Cluster | Manual) -> dict[int, int]:
    """Has the replicas listen on other ports than their peers and clients know. Returns the routes between the two."""
    routes = {cluster.base_port + at: cluster.base_port + 2 * cluster.size + at for at in range(cluster.size)}
    for replica, port in enumerate(routes.values()):
        with open(f"{cluster.path}/cluster/replica-{replica}/replica.toml", "a", encoding="utf-8") as settings:
            settings.write(f'listen = "127.0.0.1:{port}"\n')
    return routes


def move_away(cluster: Cluster | Manual) -> None:
    """Puts replicas that have not started yet far from their clients and from each other."""
    cluster.helpers.enter_context(Delays(relay(cluster), FAR))
