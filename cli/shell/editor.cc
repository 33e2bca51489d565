// Connects libedit's history and Tab completion to the command grammar.
#include "cli/shell/editor.h"

#include <editline/readline.h>

#include <cstdlib>
#include <cstring>
#include <string_view>

#include "cli/shell/session.h"
#include "cli/shell/words.h"

namespace ashlar::cli {
namespace {

/// libedit frees the array and its strings. The first element is the others' common prefix.
char** as_matches(const std::vector<std::string>& found) {
  if (found.empty()) return nullptr;
  std::string common = found.front();
  for (const std::string& word : found)
    while (!word.starts_with(common)) common.pop_back();
  auto** matches = static_cast<char**>(std::calloc(found.size() + 2, sizeof(char*)));
  if (matches == nullptr) return nullptr;
  matches[0] = strdup(common.c_str());
  for (std::size_t i = 0; i < found.size(); ++i) matches[i + 1] = strdup(found[i].c_str());
  return matches;
}

char** complete_word(const char* word, int start, int) {
  rl_attempted_completion_over = 1;  // words only, never names of files
  const std::string_view line(rl_line_buffer);
  const Words before = split_words(line.substr(0, static_cast<std::size_t>(start)));
  return as_matches(WordTree::grammar().completions(before, word));
}

}  // namespace

void prepare_line_editor() {
  rl_initialize();
  using_history();
  rl_attempted_completion_function = complete_word;
}

void remember_line(const std::string& line) {
  if (line.find_first_not_of(" \t") != std::string::npos) add_history(line.c_str());
}

}  // namespace ashlar::cli
