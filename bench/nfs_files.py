"""Takes one step of export_rows.py with libnfs.

    nfs_files.py SERVER STEP TREE COMMAND

TREE has the originals, in one level of directories. The shell command runs before and after the step.
"""

import os
import subprocess
import sys
from pathlib import Path

sys.path.insert(0, str(Path(__file__).resolve().parent.parent / "tests"))

from lib.export_clients import NfsClient  # noqa: E402


def main(server: str, step: str, tree: str, command: str) -> None:
    client = NfsClient(server, "/share", version=4)
    folders = {f"/{folder.name}": set(os.listdir(folder)) for folder in sorted(Path(tree).iterdir())}
    files = {f"/{file.relative_to(tree)}": file.read_bytes() for file in sorted(Path(tree).glob("*/*"))}
    subprocess.run(command, shell=True, check=True)
    for folder, names in folders.items():
        if step == "write":
            client.call("mkdir", folder)
        elif step == "list":
            assert client.names_in(folder) >= names, folder
    for path, content in files.items():
        if step == "write":
            file = client.open(path, os.O_WRONLY | os.O_CREAT)
            client.write(file, 0, content)
            client.close(file)
        elif step.startswith("read"):
            file = client.open(path, os.O_RDONLY)
            assert client.read(file, 0, len(content)) == content, path
            client.close(file)
        elif step == "delete":
            client.call("unlink", path)
    subprocess.run(command, shell=True, check=True)
    # Ganesha exports the root of the volume, where the next round creates the same directories.
    for folder in folders if step == "delete" else ():
        client.call("rmdir", folder)


if __name__ == "__main__":
    main(*sys.argv[1:])
