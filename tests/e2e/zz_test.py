import subprocess, time, signal
from e2e.recovery_cost_test import *
del test_the_journal, test_deleting_with_one_subvolume, test_deleting_with_three_subvolumes
def test_prof(box):
    node, client = box.node(), network.remote_node(box, 0)
    for name, options in (("kept", ON),):
        s = Side(node, client, name, options=options)
        top = s.mount / "tree"
        trees.make_tree(top, 1200, bytes_max=4096)
        p = subprocess.Popen(["perf", "record", "-g", "-F", "5000", "-o", f"/tmp/georep-{name}.perf", "-p", ",".join(map(str, s.pids))]); time.sleep(1.5)
        run(["rm", "-rf", top]); p.send_signal(signal.SIGINT); p.wait()
        for c in ("glusterfsd", "glusterfs"):
            print(subprocess.run(f"perf report -i /tmp/georep-{name}.perf --comms {c} --children -g none --sort sym --stdio 2>&1 | grep -v '^#' | grep . | head -70 | cut -c1-130", shell=True, capture_output=True, text=True).stdout)
