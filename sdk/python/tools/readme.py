"""`snippets` prints the README's code. `run SOURCE` installs the SDK in a fresh project and runs the first program."""

import os
import re
import signal
import subprocess
import sys
import tempfile
import threading
import uuid
import venv
from pathlib import Path

HERE = Path(__file__).resolve().parent
SNIPPETS: list[str] = re.findall(r"```python\n(.*?)```", (HERE.parent / "README.md").read_text("utf-8"), re.DOTALL)


def run(source: str, project: Path) -> None:
    venv.create(project / ".venv", symlinks=True)
    python = project / ".venv/bin/python"
    install = ["install", "--quiet", "--no-compile", "--constraint", str(HERE / "dev.txt"), source]
    subprocess.run([sys.executable, "-m", "pip", "--python", python, *install], check=True, cwd=project)
    assert list(project.glob(".venv/lib/*/site-packages/streambus/py.typed")), "the package lacks py.typed"
    program = SNIPPETS[0].replace("localhost:10400", os.environ["STREAMBUS_TEST_SERVER"])
    # Other programs may have used these names on the same broker.
    (project / "first.py").write_text(re.sub("orders|billing", rf"\g<0>-{uuid.uuid4().hex}", program))
    # A shell's background job ignores Ctrl-C, and would pass that on.
    signal.signal(signal.SIGINT, signal.default_int_handler)
    with subprocess.Popen([python, "-u", "first.py"], cwd=project, stdout=subprocess.PIPE, text=True) as child:
        assert child.stdout
        limit = threading.Timer(60, child.kill)
        limit.start()
        line = child.stdout.readline()
        child.send_signal(signal.SIGINT)
        code = child.wait()
        limit.cancel()
    assert (line, code) == ("0 tea\n", 0), f"the program printed {line!r}, and ended with {code}"
    print(f"{source}: {line}", end="")


if __name__ == "__main__":
    if sys.argv[1] == "snippets":
        print("\n".join(SNIPPETS))
    else:
        with tempfile.TemporaryDirectory() as folder:
            run(sys.argv[2], Path(folder))
