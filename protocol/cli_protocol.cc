// Encodes and decodes frames and envelopes. They are not inline in the header, because each source
// file that instantiates the JSON parser takes seconds longer to compile.
#include "protocol/cli_protocol.h"

#include "protocol/encoding/big_endian.h"
#include "protocol/json/bytes.h"

namespace ashlar::cli_protocol {

Result<std::string> encode_frame(std::string_view message) {
  if (message.size() > message_bytes_max)
    return fail(Errno::fbig, "cli-protocol", "message is longer than 16 MiB; ask for less at once");
  std::string frame;
  frame.reserve(frame_header_bytes + message.size());
  frame.append(to_big_endian(message.size(), frame_header_bytes));
  frame.append(message);
  return frame;
}

Result<std::optional<std::string>> take_frame(std::string& received) {
  if (received.size() < frame_header_bytes) return std::optional<std::string>{};
  const std::size_t size = from_big_endian(received, frame_header_bytes);
  if (size > message_bytes_max)
    return fail(Errno::fbig, "cli-protocol",
                "peer announces a message of " + std::to_string(size) +
                    " bytes, more than 16 MiB; is this socket glusterd's?");
  if (received.size() - frame_header_bytes < size) return std::optional<std::string>{};
  std::optional<std::string> message = received.substr(frame_header_bytes, size);
  received.erase(0, frame_header_bytes + size);
  return message;
}

nlohmann::json parse_json(std::string_view text) { return json_bytes::parse(text); }

std::string to_text(const nlohmann::json& document) { return json_bytes::print(document); }

std::string encode(const Request& request) {
  return json_bytes::encode({{"version", version},
                             {"op", request.op},
                             {"args", request.args},
                             {"command", request.command}});
}

std::string encode(const Reply& reply) {
  return json_bytes::encode({{"op_ret", reply.op_ret},
                             {"op_errno", reply.op_errno},
                             {"op_errstr", reply.op_errstr},
                             {"data", reply.data}});
}

Result<Request> decode_request(std::string_view message) {
  const nlohmann::json document = parse_json(message);
  if (!document.is_object())
    return fail(Errno::inval, "cli-protocol", "request is not a JSON object");
  const auto spoken = document.find("version");
  if (spoken == document.end() || !spoken->is_number_integer() || spoken->get<int>() != version)
    return fail(Errno::proto, "cli-protocol",
                "request is not of protocol version 1; use the gluster command of this release");
  const auto name = document.find("op");
  const auto args = document.find("args");
  if (name == document.end() || !name->is_string() || args == document.end() || !args->is_object())
    return fail(Errno::inval, "cli-protocol",
                "request lacks a string \"op\" or an object \"args\"");
  const auto command = document.find("command");
  return Request{
      .op = name->get<std::string>(),
      .args = *args,
      .command =
          command != document.end() && command->is_string() ? command->get<std::string>() : "",
  };
}

Result<Reply> decode_reply(std::string_view message) {
  const nlohmann::json document = parse_json(message);
  if (!document.is_object())
    return fail(Errno::inval, "cli-protocol", "reply is not a JSON object");
  const auto ret = document.find("op_ret");
  const auto error = document.find("op_errno");
  const auto text = document.find("op_errstr");
  const auto data = document.find("data");
  if (ret == document.end() || !ret->is_number_integer() || error == document.end() ||
      !error->is_number_integer() || text == document.end() || !text->is_string() ||
      data == document.end() || !data->is_object())
    return fail(Errno::inval, "cli-protocol",
                "reply lacks op_ret, op_errno, op_errstr or data; is glusterd of this release?");
  return Reply{.op_ret = ret->get<int>(),
               .op_errno = error->get<int>(),
               .op_errstr = text->get<std::string>(),
               .data = *data};
}

}  // namespace ashlar::cli_protocol
