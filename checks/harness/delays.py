"""Makes loopback as slow as a long cable, without the rights that `tc netem` needs."""

import asyncio
import threading
import time
from typing import Self


class Delays:
    """Passes connections on from ports to other ports. Every byte takes `seconds` longer, in both directions."""

    def __init__(self, routes: dict[int, int], seconds: float) -> None:
        self.routes, self.seconds = routes, seconds
        self.is_listening, self.must_end = threading.Event(), threading.Event()
        self.thread = threading.Thread(target=lambda: asyncio.run(self.serve()), daemon=True)

    def __enter__(self) -> Self:
        self.thread.start()
        self.is_listening.wait(10)
        return self

    def __exit__(self, *_: object) -> None:
        self.must_end.set()
        self.thread.join(10)

    async def serve(self) -> None:
        """Listens until it is told to end."""
        servers = [await asyncio.start_server(self.connect, "127.0.0.1", port) for port in self.routes]
        self.is_listening.set()
        await asyncio.to_thread(self.must_end.wait)
        for server in servers:
            server.close()

    async def connect(self, near_reader: asyncio.StreamReader, near: asyncio.StreamWriter) -> None:
        """Carries one connection."""
        try:
            far_reader, far = await asyncio.open_connection(
                "127.0.0.1", self.routes[near.get_extra_info("sockname")[1]]
            )
            await asyncio.gather(self.carry(near_reader, far), self.carry(far_reader, near))
        except (OSError, asyncio.CancelledError):
            near.close()

    async def carry(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        """Carries one direction. Reading goes on while earlier bytes are on their way."""
        cable: asyncio.Queue[tuple[float, bytes]] = asyncio.Queue(1024)

        async def deliver() -> None:
            while (piece := await cable.get())[1]:
                await asyncio.sleep(piece[0] - time.monotonic())
                writer.write(piece[1])
            writer.close()

        delivery = asyncio.create_task(deliver())
        try:
            while data := await reader.read(1 << 16):
                await cable.put((time.monotonic() + self.seconds, data))
        finally:
            await cable.put((0.0, b""))
            await delivery
