"""Compares the driver's description of CSI with the one that is compiled into the kubelet.

    compare_descriptors.py DESCRIPTOR-SET KUBELET

It prints each difference, and then the number of fields that it has compared.
"""

import re
import sys
import zlib
from pathlib import Path

from google.protobuf import descriptor_pb2, descriptor_pool, timestamp_pb2, wrappers_pb2


def kubelet_descriptor(program):
    for found in re.finditer(rb"\x1f\x8b\x08\0\0\0\0\0", program):
        try:
            text = zlib.decompressobj(wbits=31).decompress(program[found.start():found.start() + (1 << 20)])
        except zlib.error:
            continue  # the bytes only look like the beginning of a gzip stream
        if b"csi.v1" in text[:200]:
            return text
    sys.exit("this kubelet has no compressed descriptor of CSI")


def compare(ours, theirs):
    count = 0
    for field in ours.fields:
        other = theirs.fields_by_number.get(field.number)
        kind = other and (other.TYPE_INT32 if other.type == other.TYPE_ENUM else other.type)
        count += 1
        if not other or (field.name, field.type, field.label) != (other.name, kind, other.label):
            print(f"{field.full_name} differs from field {field.number} of {theirs.full_name}")
        elif field.message_type:
            count += compare(field.message_type, other.message_type)
    return count


def main():
    ours, theirs = descriptor_pool.DescriptorPool(), descriptor_pool.DescriptorPool()
    for file in descriptor_pb2.FileDescriptorSet.FromString(Path(sys.argv[1]).read_bytes()).file:
        ours.AddSerializedFile(file.SerializeToString())
    for module in (descriptor_pb2, timestamp_pb2, wrappers_pb2):
        theirs.AddSerializedFile(module.DESCRIPTOR.serialized_pb)
    theirs.AddSerializedFile(kubelet_descriptor(Path(sys.argv[2]).read_bytes()))
    count = 0
    for service in ours.FindFileByName("csi.proto").services_by_name.values():
        for method in service.methods:
            other = theirs.FindServiceByName(service.full_name).methods_by_name[method.name]
            count += compare(method.input_type, other.input_type) + compare(method.output_type, other.output_type)
    print(count)


if __name__ == "__main__":
    main()
