import re
from pathlib import Path
from typing import Any

from fastapi.testclient import TestClient
from support import Proxy, texts

from streambus import Client

HERE = Path(__file__).resolve().parent.parent


def snippet(word: str) -> str:
    snippets: list[str] = re.findall(r"```python\n(.*?)```", (HERE / "README.md").read_text("utf-8"), re.DOTALL)
    return next(one for one in snippets if word in one)


def test_the_fastapi_example_answers_503_in_an_outage(client: Client, proxy: Proxy, topic: str) -> None:
    example: dict[str, Any] = {}
    exec(snippet("FastAPI").replace("localhost:10400", proxy.address).replace('"orders"', repr(topic)), example)
    with TestClient(example["app"]) as web:
        example["SEND_SECONDS"] = 20
        assert web.post("/orders", json={"id": "a-1", "cents": 1250}).json() == {"partition": 0, "offset": 0}
        example["SEND_SECONDS"] = 0.01
        proxy.loses_answers = True
        answer = web.post("/orders", json={"id": "a-2", "cents": 1})
        assert (answer.status_code, answer.json()) == (503, {"detail": {"may_be_stored": True}})
        proxy.cut()
    assert texts(client, topic) == ['{"id":"a-1","cents":1250}', '{"id":"a-2","cents":1}']


def test_the_schema_snippet_comes_from_the_example() -> None:
    assert (HERE / "examples/schemas.py").read_text("utf-8").endswith(snippet("AvroSerializer"))
