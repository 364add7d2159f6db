"""The protocol, on asyncio. The blocking client and streambus.aio share it."""
