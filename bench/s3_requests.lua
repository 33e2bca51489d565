-- A script for wrk that requests the paths in a file in turn: wrk ... -- METHOD FILE BODY-BYTES
local paths, last, method, body = {}, 0, nil, nil

function init(arguments)
  method = arguments[1]
  for path in io.lines(arguments[2]) do paths[#paths + 1] = path end
  if method == "PUT" then body = string.rep("x", tonumber(arguments[3])) end
end

function request()
  last = last % #paths + 1
  return wrk.format(method, paths[last], nil, body)
end

function done(summary)
  local errors = summary.errors
  io.write(string.format("%d %d %d\n", summary.requests, summary.duration,
                         errors.connect + errors.read + errors.write + errors.status + errors.timeout))
end
