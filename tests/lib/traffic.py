"""Counts the TCP connections and the bytes of nodes, each of which has a network of its own."""


def _of_network(node, name):
    with open(f"/proc/{node.glusterd_pid()}/net/{name}") as file:
        return [line.split() for line in file]


def opened_connections(*nodes):
    """Returns how many connections the processes of the nodes have tried to open."""
    total = 0
    for node in nodes:
        names, values = (words for words in _of_network(node, "snmp") if words[0] == "Tcp:")
        total += int(values[names.index("ActiveOpens")])
    return total


def sent_bytes(*nodes):
    """Returns what the nodes have sent to other hosts, with all headers."""
    return sum(int(words[9]) for node in nodes for words in _of_network(node, "dev") if words[0] == "eth0:")
