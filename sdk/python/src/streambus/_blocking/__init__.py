"""The blocking client, which runs streambus.aio on a background thread."""
