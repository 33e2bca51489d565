#include "tests/unit/cli/sample_kit.h"

#include <fstream>
#include <sstream>

#include "cli/commands/volume_create.h"
#include "cli/program.h"
#include "core/log.h"
#include "core/manual.h"
#include "tests/lib/places.h"

namespace ashlar::cli::test {
namespace {

/// Words of a shell line with '…' and "…" quoting.
std::vector<std::string> shell_words(std::string_view line) {
  std::vector<std::string> words;
  std::string word;
  bool in_word = false;
  char quote = '\0';
  for (const char c : line) {
    if (quote != '\0') {
      if (c == quote)
        quote = '\0';
      else
        word.push_back(c);
    } else if (c == '"' || c == '\'') {
      quote = c;
      in_word = true;
    } else if (c == ' ') {
      if (in_word) words.push_back(std::exchange(word, {}));
      in_word = false;
    } else {
      word.push_back(c);
      in_word = true;
    }
  }
  if (in_word) words.push_back(word);
  return words;
}

/// Lines of a string in which newlines are written \n.
std::vector<std::string> escaped_lines(std::string_view text) {
  std::vector<std::string> lines;
  while (!text.empty()) {
    const std::size_t end = text.find("\\n");
    lines.emplace_back(text.substr(0, end));
    text.remove_prefix(end == std::string_view::npos ? text.size() : end + 2);
  }
  return lines;
}

class ScriptedConsole final : public Console {
 public:
  explicit ScriptedConsole(std::vector<std::string> input) : input_(input.begin(), input.end()) {}
  void out(std::string_view text) override { out_ += text; }
  void err(std::string_view text) override { err_ += text; }
  std::optional<std::string> ask(std::string_view prompt) override {
    out_ += prompt;
    if (input_.empty()) return std::nullopt;
    std::string line = input_.front();
    input_.pop_front();
    return line;
  }
  std::string out_, err_;

 private:
  std::deque<std::string> input_;
};

class ScriptedServer final : public Server {
 public:
  ScriptedServer(std::deque<Answer>& answers, Ran& ran) : answers_(answers), ran_(ran) {}
  Result<Reply> call(const Request& request, std::chrono::seconds timeout) override {
    ran_.requests.push_back(request);
    ran_.timeouts_s.push_back(timeout.count());
    if (answers_.empty()) return fail(Errno::notconn, "test", "no glusterd");
    Answer answer = std::move(answers_.front());
    answers_.pop_front();
    return answer;
  }

 private:
  std::deque<Answer>& answers_;
  Ran& ran_;
};

}  // namespace

Sample load_sample(std::string_view file_name) {
  std::ifstream file(places::source("tests/data/glusterfs-10.3/cli") + "/" +
                     std::string(file_name));
  EXPECT_TRUE(file.is_open()) << "no sample " << file_name;
  std::stringstream content;
  content << file.rdbuf();
  const std::string text = content.str();
  const std::string header = text.substr(0, text.find('\n'));
  const std::size_t facts = header.find("   [node=");
  EXPECT_TRUE(header.starts_with("$ gluster") && facts != std::string::npos) << header;
  Sample sample;
  sample.arguments = shell_words(std::string_view(header).substr(9, facts - 9));
  sample.exit_code = std::stoi(header.substr(header.find("exit=", facts) + 5));
  if (const std::size_t input = header.find("stdin='", facts); input != std::string::npos)
    sample.input =
        escaped_lines(std::string_view(header).substr(input + 7, header.rfind('\'') - input - 7));
  sample.printed = text.substr(header.size() + 1);
  return sample;
}

std::string Ran::printed() const {
  if (err.empty()) return out;
  std::string both = out;
  if (!both.empty() && !both.ends_with('\n')) both += "\n\\ no newline at end of stdout\n";
  return both + "--- stderr\n" + err;
}

Ran run(const std::vector<std::string>& arguments, std::deque<Answer> answers,
        std::vector<std::string> input, bool is_terminal) {
  log_sink::set_level(LogLevel::none);  // commands are refused on purpose here
  Ran ran;
  ScriptedConsole console(std::move(input));
  ran.exit_code =
      run_program(arguments, {.console = console,
                              .is_terminal = is_terminal,
                              .open_log = [](const Options&) { return true; },
                              .connect = [&](const Options&) -> std::unique_ptr<Server> {
                                return std::make_unique<ScriptedServer>(answers, ran);
                              }});
  EXPECT_TRUE(answers.empty()) << answers.size() << " answers were not asked for";
  ran.out = std::move(console.out_);
  ran.err = std::move(console.err_);
  return ran;
}

Ran expect_sample(std::string_view file_name, std::deque<Answer> answers) {
  SCOPED_TRACE(std::string(file_name));
  Sample sample = load_sample(file_name);
  // Two replicas of Ashlar are not prone to split brain, so this question has another reason.
  if (const std::size_t at = sample.printed.find("Replica 2 volumes are prone");
      at != std::string::npos)
    sample.printed.replace(at, sample.printed.find(" (y/n)", at) - at, replica_2_question);
  Ran ran = run(sample.arguments, std::move(answers), sample.input);
  EXPECT_EQ(ran.printed(), sample.printed);
  EXPECT_EQ(ran.exit_code, sample.exit_code);
  return ran;
}

}  // namespace ashlar::cli::test
