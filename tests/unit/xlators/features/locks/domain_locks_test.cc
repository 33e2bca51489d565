// inodelk and entrylk.
#include "tests/unit/xlators/features/locks/locks_test.h"

namespace ashlar {
namespace {

constexpr std::int64_t beyond = std::numeric_limits<std::int64_t>::max();

class InodelkTest : public LocksTest {
 public:
  Errno write_lock(const Call& call, Range range = {}) {
    return inodelk(call, Flock::write, range);
  }
  Errno read_lock(const Call& call, Range range = {}) { return inodelk(call, Flock::read, range); }
  Errno unlock(const Call& call, Range range = {}) { return inodelk(call, Flock::unlock, range); }
  std::shared_ptr<Waiter> start_lock(const Call& call, std::uint32_t type, Range range = {}) {
    return start([=, this] { return inodelk(call, type, range, LockCmd::setlkw); });
  }
};

TEST_F(InodelkTest, RefusesWhatOverlapsALockOfAnotherHolder) {
  with_locks([&] {
    EXPECT_EQ(write_lock(call_of(alice), {10, 10}), Errno::ok);
    EXPECT_EQ(write_lock(call_of(bob), {19, 1}), Errno::again);
    EXPECT_EQ(read_lock(call_of(bob), {0, 0}), Errno::again);
    EXPECT_EQ(write_lock(call_of(bob), {20, 0}), Errno::ok);
    EXPECT_EQ(write_lock(call_of(bob), {0, 10}), Errno::ok);
    EXPECT_EQ(write_lock(call_of(alice, 2), {12, 1}), Errno::again) << "another owner";
  });
}

TEST_F(InodelkTest, ADomainDoesNotDependOnTheNumberOfItsSet) {
  with_locks([&] {
    const auto request = [&](const ClientPtr& client, std::uint32_t type, const std::string& name) {
      return inodelk(call_of(client), type, {}, LockCmd::setlk, name);
    };
    for (const std::string set : {"v-replicate-", "v-disperse-", "v-stripe-"})
      for (const char* purpose : {"", ":self-heal"}) {
        const std::string old_name = set + "10" + purpose, new_name = set + "9" + purpose;
        events.clear();
        ASSERT_EQ(request(alice, Flock::read, old_name), Errno::ok);
        ASSERT_EQ(request(bob, Flock::read, new_name), Errno::ok);
        EXPECT_EQ(request(carol, Flock::write, set + "8" + purpose), Errno::again);
        ASSERT_EQ(events.size(), 2U);
        EXPECT_EQ(std::get<InodelkContention>(events[0]).domain, old_name);
        EXPECT_EQ(std::get<InodelkContention>(events[1]).domain, new_name);
      }
    ASSERT_EQ(request(alice, Flock::write, "other-1"), Errno::ok);
    EXPECT_EQ(request(bob, Flock::write, "other-2"), Errno::ok);
  });
}

TEST_F(InodelkTest, SharesReadLocks) {
  with_locks([&] {
    EXPECT_EQ(read_lock(call_of(alice)), Errno::ok);
    EXPECT_EQ(read_lock(call_of(bob)), Errno::ok);
    EXPECT_EQ(write_lock(call_of(carol)), Errno::again);
  });
}

TEST_F(InodelkTest, CountsTheLocksOfOneHolderAndReleasesExactRanges) {
  with_locks([&] {
    EXPECT_EQ(write_lock(call_of(alice), {0, 10}), Errno::ok);
    EXPECT_EQ(write_lock(call_of(alice), {0, 10}), Errno::ok);
    EXPECT_EQ(count(keys::inodelk_count), 2);
    EXPECT_EQ(unlock(call_of(alice), {0, 9}), Errno::inval);
    EXPECT_EQ(unlock(call_of(bob), {0, 10}), Errno::inval);
    EXPECT_EQ(unlock(call_of(alice), {0, 10}), Errno::ok);
    EXPECT_EQ(write_lock(call_of(bob), {0, 10}), Errno::again);
    EXPECT_EQ(unlock(call_of(alice), {0, 10}), Errno::ok);
    EXPECT_EQ(write_lock(call_of(bob), {0, 10}), Errno::ok);
    EXPECT_EQ(unlock(call_of(alice), {0, 10}), Errno::inval);
  });
}

TEST_F(InodelkTest, KeepsDomainsApart) {
  with_locks([&] {
    EXPECT_EQ(inodelk(call_of(alice), Flock::write, {}, LockCmd::setlk, "one"), Errno::ok);
    EXPECT_EQ(inodelk(call_of(bob), Flock::write, {}, LockCmd::setlk, "two"), Errno::ok);
    EXPECT_EQ(inodelk(call_of(bob), Flock::write, {}, LockCmd::setlk, "one"), Errno::again);
    EXPECT_EQ(inodelk(call_of(bob), Flock::unlock, {}, LockCmd::setlk, "one"), Errno::inval);
  });
}

TEST_F(InodelkTest, KeepsTheMetadataLockApartFromTheData) {
  with_locks([&] {
    EXPECT_EQ(write_lock(call_of(alice), {0, 0}), Errno::ok);
    EXPECT_EQ(write_lock(call_of(bob), {beyond - 1, 0}), Errno::ok);
    EXPECT_EQ(write_lock(call_of(carol), {beyond - 1, 0}), Errno::again);
    EXPECT_EQ(inodelk(call_of(bob), Flock::unlock, {beyond - 1, 0}), Errno::ok);
    EXPECT_EQ(inodelk(call_of(carol), Flock::write, {0, 0}, LockCmd::setlk, "volume:metadata"),
              Errno::ok);
  });
}

TEST_F(InodelkTest, RefusesNonsense) {
  with_locks([&] {
    EXPECT_EQ(write_lock(call_of(alice), {-1, 5}), Errno::inval);
    EXPECT_EQ(write_lock(call_of(alice), {5, -1}), Errno::inval);
    EXPECT_EQ(write_lock(call_of(alice), {beyond, 2}), Errno::inval);
    EXPECT_EQ(inodelk(call_of(alice), 7, {}), Errno::inval);
    EXPECT_EQ(inodelk(call_of(alice), Flock::write, {}, LockCmd::getlk), Errno::opnotsupp);
    Call call = call_of(alice);
    EXPECT_EQ(code(send(call, Inodelk{})), Errno::inval);
    EXPECT_EQ(code(send(call, Finodelk{})), Errno::badf);
    EXPECT_EQ(count(keys::inodelk_count), 0);
  });
}

TEST_F(InodelkTest, ServesThoseThatWaitInOrder) {
  with_locks([&] {
    ASSERT_EQ(write_lock(call_of(alice)), Errno::ok);
    auto first = start_lock(call_of(bob), Flock::write);
    auto second = start_lock(call_of(carol), Flock::read);
    auto third = start_lock(call_of(carol, 2), Flock::read);
    EXPECT_EQ(count(keys::inodelk_count), 4);
    EXPECT_EQ(unlock(call_of(alice)), Errno::ok);
    settle();
    EXPECT_EQ(first->outcome, Errno::ok);
    EXPECT_FALSE(second->outcome);
    EXPECT_EQ(unlock(call_of(bob)), Errno::ok);
    settle();
    EXPECT_EQ(second->outcome, Errno::ok);
    EXPECT_EQ(third->outcome, Errno::ok) << "both read";
  });
}

TEST_F(InodelkTest, DoesNotLetNewReadersPassAWriterThatWaits) {
  with_locks([&] {
    ASSERT_EQ(read_lock(call_of(alice)), Errno::ok);
    auto writer = start_lock(call_of(bob), Flock::write);
    EXPECT_EQ(read_lock(call_of(carol)), Errno::again);
    EXPECT_EQ(unlock(call_of(alice)), Errno::ok);
    settle();
    EXPECT_EQ(writer->outcome, Errno::ok);
  });
}

TEST_F(InodelkTest, GrantsANestedLockPastThoseThatWaitForItsHolder) {
  with_locks([&] {
    ASSERT_EQ(read_lock(call_of(alice), {0, 10}), Errno::ok);
    auto writer = start_lock(call_of(bob), Flock::write, {0, 20});
    EXPECT_EQ(read_lock(call_of(alice), {10, 10}), Errno::ok);
    EXPECT_EQ(unlock(call_of(alice), {0, 10}), Errno::ok);
    settle();
    EXPECT_FALSE(writer->outcome);
    EXPECT_EQ(unlock(call_of(alice), {10, 10}), Errno::ok);
    settle();
    EXPECT_EQ(writer->outcome, Errno::ok);
  });
}

TEST_F(InodelkTest, LetsGoOfEverythingWhenTheClientIsGone) {
  with_locks([&] {
    ASSERT_EQ(write_lock(call_of(alice), {0, 10}), Errno::ok);
    ASSERT_EQ(write_lock(call_of(alice, 2), {10, 10}), Errno::ok);
    ASSERT_EQ(write_lock(call_of(carol), {30, 10}), Errno::ok);
    auto bobs = start_lock(call_of(bob), Flock::write, {0, 20});
    auto own = start_lock(call_of(alice), Flock::write, {30, 1});
    auto behind = start_lock(call_of(bob, 2), Flock::write, {30, 1});
    graph->client_gone(*alice);
    settle();
    EXPECT_EQ(bobs->outcome, Errno::ok);
    EXPECT_EQ(own->outcome, Errno::again);
    EXPECT_FALSE(behind->outcome) << "carol is still there";
    EXPECT_EQ(unlock(call_of(carol), {30, 10}), Errno::ok);
    settle();
    EXPECT_EQ(behind->outcome, Errno::ok);
    graph->client_gone(*bob);
    EXPECT_EQ(count(keys::inodelk_count), 0);
  });
}

TEST_F(InodelkTest, LetsAFiberThatIsAskedToStopGoAndServesThoseBehind) {
  with_locks([&] {
    ASSERT_EQ(read_lock(call_of(alice)), Errno::ok);
    auto writer = start_lock(call_of(bob), Flock::write);
    auto reader = start_lock(call_of(carol), Flock::read);
    EXPECT_FALSE(reader->outcome);
    writer->fiber->request_cancel();
    settle();
    EXPECT_EQ(writer->outcome, Errno::intr);
    EXPECT_EQ(reader->outcome, Errno::ok);
  });
}

TEST_F(InodelkTest, KeepsTheInodeWhileItHasLocks) {
  with_locks([&] {
    ASSERT_EQ(write_lock(call_of(alice)), Errno::ok);
    graph->inodes().set_lru_max(0);
    file = {};
    EXPECT_TRUE(graph->inodes().find(Gfid::reserved(20)));
    file = inode(20);
    EXPECT_EQ(write_lock(call_of(bob)), Errno::again);
    EXPECT_EQ(unlock(call_of(alice)), Errno::ok);
    file = {};
    EXPECT_FALSE(graph->inodes().find(Gfid::reserved(20)));
    file = inode(20);
  });
}

TEST_F(InodelkTest, TellsTheHolderThatSomebodyWaits) {
  with_locks([&] {
    ASSERT_EQ(write_lock(call_of(alice, 7), {4, 8}), Errno::ok);
    EXPECT_EQ(write_lock(call_of(bob), {0, 0}), Errno::again);
    ASSERT_EQ(events.size(), 1u);
    const auto* notice = std::get_if<InodelkContention>(&events[0]);
    ASSERT_TRUE(notice);
    EXPECT_EQ(notice->client, alice);
    EXPECT_EQ(notice->gfid, file->gfid());
    EXPECT_EQ(notice->domain, "volume");
    EXPECT_EQ(notice->pid, 100u);
    EXPECT_EQ(notice->flock, (Flock{.type = Flock::write,
                                    .start = 4,
                                    .len = 8,
                                    .pid = 100,
                                    .lk_owner = LkOwner::from_number(7)}));
  });
}

TEST_F(InodelkTest, TellsNoMoreOftenThanTheDelaySays) {
  with_locks({{"notify-contention-delay", "3"}}, [&] {
    ASSERT_EQ(write_lock(call_of(alice)), Errno::ok);
    EXPECT_EQ(write_lock(call_of(bob)), Errno::again);
    EXPECT_EQ(write_lock(call_of(carol)), Errno::again);
    EXPECT_EQ(events.size(), 1u);
    this_fiber::sleep_for(seconds(3));
    EXPECT_EQ(write_lock(call_of(carol)), Errno::again);
    EXPECT_EQ(events.size(), 2u);
  });
}

TEST_F(InodelkTest, TellsTheNextHolderOfThoseThatStillWait) {
  with_locks([&] {
    ASSERT_EQ(write_lock(call_of(alice)), Errno::ok);
    auto first = start_lock(call_of(bob), Flock::write);
    auto second = start_lock(call_of(carol), Flock::write);
    ASSERT_EQ(events.size(), 1u);
    EXPECT_EQ(unlock(call_of(alice)), Errno::ok);
    ASSERT_EQ(events.size(), 2u);
    EXPECT_EQ(std::get<InodelkContention>(events[1]).client, bob);
    graph->client_gone(*bob);
    graph->client_gone(*carol);
  });
}

TEST_F(InodelkTest, TellsNobodyWhenThatIsOff) {
  with_locks({{"notify-contention", "off"}}, [&] {
    ASSERT_EQ(write_lock(call_of(alice)), Errno::ok);
    EXPECT_EQ(write_lock(call_of(bob)), Errno::again);
    EXPECT_TRUE(events.empty());
  });
}

TEST_F(InodelkTest, ActsOnTheInodeOfAnFdToo) {
  with_locks([&] {
    Call call = call_of(alice);
    EXPECT_EQ(code(send(call, Finodelk{.fd = open(), .volume = "volume"})), Errno::ok);
    EXPECT_EQ(write_lock(call_of(bob)), Errno::again);
  });
}

class EntrylkTest : public LocksTest {
 public:
  Errno lock(const Call& call, std::string name) { return entrylk(call, std::move(name)); }
  Errno unlock(const Call& call, std::string name) {
    return entrylk(call, std::move(name), EntrylkCmd::unlock);
  }
  std::shared_ptr<Waiter> start_lock(const Call& call, std::string name) {
    return start([=, this] { return entrylk(call, name, EntrylkCmd::lock); });
  }
};

TEST_F(EntrylkTest, LocksANameOrTheWholeDirectory) {
  with_locks([&] {
    EXPECT_EQ(lock(call_of(alice), "a"), Errno::ok);
    EXPECT_EQ(lock(call_of(bob), "a"), Errno::again);
    EXPECT_EQ(lock(call_of(bob), "b"), Errno::ok);
    EXPECT_EQ(lock(call_of(carol), ""), Errno::again);
    EXPECT_EQ(unlock(call_of(alice), "a"), Errno::ok);
    EXPECT_EQ(unlock(call_of(bob), "b"), Errno::ok);
    EXPECT_EQ(lock(call_of(carol), ""), Errno::ok);
    EXPECT_EQ(lock(call_of(alice), "a"), Errno::again);
  });
}

TEST_F(EntrylkTest, IgnoresTheTypeInConflictsButNotInUnlock) {
  with_locks([&] {
    Call call = call_of(alice);
    const Entrylk read{.loc = Loc::of(dir),
                       .volume = "volume",
                       .basename = "a",
                       .cmd = EntrylkCmd::lock_nb,
                       .type = EntrylkType::read};
    EXPECT_EQ(code(send(call, read)), Errno::ok);
    Call other = call_of(bob);
    EXPECT_EQ(code(send(other, read)), Errno::again);
    EXPECT_EQ(unlock(call_of(alice), "a"), Errno::inval);
    Entrylk unlock_read = read;
    unlock_read.cmd = EntrylkCmd::unlock;
    EXPECT_EQ(code(send(call, unlock_read)), Errno::ok);
  });
}

TEST_F(EntrylkTest, UnlocksWhatMatchesOnly) {
  with_locks([&] {
    EXPECT_EQ(unlock(call_of(alice), "a"), Errno::inval);
    EXPECT_EQ(lock(call_of(alice), "a"), Errno::ok);
    EXPECT_EQ(unlock(call_of(alice), "b"), Errno::inval);
    EXPECT_EQ(unlock(call_of(alice, 2), "a"), Errno::inval);
    EXPECT_EQ(entrylk(call_of(alice), "a", EntrylkCmd::unlock, "other"), Errno::inval);
    EXPECT_EQ(unlock(call_of(alice), "a"), Errno::ok);
  });
}

TEST_F(EntrylkTest, WaitsInOrderAndTellsTheHolder) {
  with_locks([&] {
    ASSERT_EQ(lock(call_of(alice), "a"), Errno::ok);
    auto whole = start_lock(call_of(bob), "");
    auto name = start_lock(call_of(carol), "b");
    EXPECT_FALSE(name->outcome) << "the whole directory was asked for before";
    ASSERT_EQ(events.size(), 1u);
    const auto& notice = std::get<EntrylkContention>(events[0]);
    EXPECT_EQ(notice.client, alice);
    EXPECT_EQ(notice.name, "a");
    EXPECT_EQ(notice.domain, "volume");
    EXPECT_EQ(notice.gfid, dir->gfid());
    EXPECT_EQ(unlock(call_of(alice), "a"), Errno::ok);
    settle();
    EXPECT_EQ(whole->outcome, Errno::ok);
    EXPECT_FALSE(name->outcome);
    graph->client_gone(*bob);
    settle();
    EXPECT_EQ(name->outcome, Errno::ok);
  });
}

TEST_F(EntrylkTest, RefusesNonsense) {
  with_locks([&] {
    EXPECT_EQ(entrylk(call_of(alice), "a", static_cast<EntrylkCmd>(9)), Errno::inval);
    Call call = call_of(alice);
    EXPECT_EQ(code(send(call, Entrylk{})), Errno::inval);
    EXPECT_EQ(code(send(call, Fentrylk{})), Errno::badf);
  });
}

}  // namespace
}  // namespace ashlar
