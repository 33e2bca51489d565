"""Makes gRPC calls for the tests. It runs with Debian's Python, which has python3-grpcio.

    grpc_calls.py DESCRIPTOR-SET

Each line of the input is a call in JSON. The calls run at the same time, and each prints one line.
"""

import json
import sys
import threading
from pathlib import Path

import grpc
from google.protobuf import descriptor_pb2, descriptor_pool, json_format, message_factory

POOL = descriptor_pool.DescriptorPool()
FACTORY = message_factory.MessageFactory(POOL)
PRINTING = threading.Lock()


def plain(message):
    """Returns the message as a dict that has every field. A missing message is None."""
    found = {}
    for field in message.DESCRIPTOR.fields:
        value = getattr(message, field.name)
        if field.label == field.LABEL_REPEATED:
            value = [plain(one) if field.message_type else one for one in value]
        elif field.message_type:
            value = plain(value) if message.HasField(field.name) else None
        found[field.name] = value
    return found


def answer(call):
    service, _, name = call["method"].partition("/")
    method = POOL.FindServiceByName(service).methods_by_name.get(name)
    request, reply = b"", None
    if method:
        request = json_format.ParseDict(call["request"], FACTORY.GetPrototype(method.input_type)()).SerializeToString()
        reply = FACTORY.GetPrototype(method.output_type)
    # A shared connection would wait before it reconnects to a restarted driver.
    with grpc.insecure_channel("unix:" + call["socket"], [("grpc.use_local_subchannel_pool", 1)]) as channel:
        try:
            data = channel.unary_unary("/" + call["method"])(request, timeout=call["timeout_s"])
        except grpc.RpcError as error:
            return {"code": error.code().name, "message": error.details()}
    return {"code": "OK", "reply": plain(reply.FromString(data))}


def serve(call):
    try:
        outcome = answer(call)
    except Exception as error:
        outcome = {"code": "BAD_TEST", "message": repr(error)}
    with PRINTING:
        print(json.dumps({"id": call["id"], **outcome}), flush=True)


def main():
    for file in descriptor_pb2.FileDescriptorSet.FromString(Path(sys.argv[1]).read_bytes()).file:
        POOL.AddSerializedFile(file.SerializeToString())
    for line in sys.stdin:
        threading.Thread(target=serve, args=(json.loads(line),), daemon=True).start()


if __name__ == "__main__":
    main()
