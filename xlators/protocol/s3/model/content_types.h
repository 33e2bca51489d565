// Guesses the Content-Type of a file that was not uploaded through S3.
#pragma once

#include <string>
#include <string_view>
#include <unordered_map>

namespace ashlar::s3 {

class ContentTypes {
 public:
  /// table  in the format of /etc/mime.types
  explicit ContentTypes(std::string_view table = {});

  std::string_view of(std::string_view file_name) const;

 private:
  std::unordered_map<std::string, std::string> by_extension_;
};

}  // namespace ashlar::s3
