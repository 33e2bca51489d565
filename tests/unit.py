#!/usr/bin/env python3
"""Runs the unit tests of a build directory through meson, and counts what each program reports.

    tests/unit.py BUILD-DIRECTORY --summary FILE [--quick] [--without NEED]... [NAME...]

--quick leaves out the suite "long", the cases in SLOW_CASES, and the suite "lint", for `tools/test lint`. A failed test
is never run again. A skip counts as a failure unless lib/skips.py lists it. --without leaves out the tests that have
declared this need in lib/needs.py.
"""

import argparse
import json
import os
import re
import subprocess
import sys
from pathlib import Path
from typing import NamedTuple

from lib import needs, skips


def later_seeds(*suites, first):
    """GoogleTest patterns of the cases whose names end in a number from `first` on. `first` has one digit."""
    numbers = ("??*", *map(str, range(first, 10)))
    return [f"Seeds/{suite}{number}" for suite in suites for number in numbers]


# GoogleTest patterns of the cases that only the deep suite runs.
SLOW_CASES = [
    # Each of these repeats a scenario with a fault or a race at every step, and takes a second or more.
    "DistributeFailure.ADirectoryWhoseRenameIsInDoubtHasOneNameInTheEnd",
    "DistributeFailure.ANameThatIsRemovedAfterHalfARenameStaysSo",
    "DistributeFailure.ARenameThatAnotherClientFinishesIsNotTakenBack",
    "Durability.AMoveFailsWithAnyOfItsSyncsAndLosesNothing",
    "DurabilityTest.OneBrickLosesPowerAndNoWriteIsLost",
    "DurabilityTest.SyncedDataIsReadAlthoughABrickDoesNotReturn",
    "FaultTest.AChangeThatWasCutShortIsThereOrNot",
    "FaultTest.HealThatLosesABrickKeepsARenamedFile",
    "FaultTest.NoAnsweredChangeIsLostWithABrick",
    "FaultTest.WhatHalfOfTheBricksHaveMadeIsThereOrNot",
    "HealRenameTest.AClientThatDiesLeavesOneObjectOfAName", "HealRenameTest.AnObjectHasOneNameWhenBothAreHealed",
    "HealTest.BeforeACopyIsCutAllBlameIt", "HealTest.KeepsCapabilities",
    "InterruptedHealTest.ReplicasKeepBothFilesWithoutAnonymousInodesOrBackReferences",
    "HealRenameTest.TwoBricksSettleARenameWithoutTheThird",
    "HealTest.AFileThatIsWrittenWithoutAPauseNeedsHealOnlyWhereABrickIsBehind",
    "HealTest.ASmallFileIsHealedAlthoughABrickIsLostMeanwhile",
    "HealTest.KnowsTheNamesThatChangedWhenABrickWasLost",
    "ShardTest.AFileThatOneClientMakesLongerWhileAnotherRemovesItLeavesNothing",
    "ShardTest.NoFailureLosesWhatWasAcknowledged", "ShardTest.ItIsOneFileWhateverOneClientDoes",
    "UnlinkedTest.AFileThatGetsANameAsItsLastOneGoesLeavesNothing",
    *(f"MoveRace.{case}" for case in (
        "TheFirstCounterIsCountedOnceWhileTheSecondChanges",
        "Write", "WriteBeyondTheEnd", "TwoClients*", "PunchAHoleAndFillAnother", "OpenByNameAndByGfid",
        "OwnerOfAProgram", "*AfterFreshLookups", "ACounterThatWasReadIsCountedOnce", "ConnectionsThatBreakLoseNothing",
        "Locks", "Link", "AnotherMover", "Xattrs", "Read", "Rename", "ModeOwnerAndTimes",
        "ModesWhileAnotherClientWrites", "TruncateAndWriteAfterIt", "ReadersSeeNoHoleWhileTheFileGrows", "RenameOverIt",
        "Truncate", "Unlink", "Append", "ALinkSucceedsAlthoughTheMigratorRollsBackItsSource")),
    "DurabilityTest.OldAndNewFragmentsThatFitByChanceAreNotKept",
    "DurabilityTest.VerificationSurvivesTheLossOfAllBricksAtEachSync",
    "FaultTest.AChangeOfAFileThatIsGoneSaysSo", "FaultTest.AnOpenFileThatLostItsNameOnABrickGetsItBack",
    "IncompleteReplicaTest.ADirtyFileOutlivesTheSourceThatHealHasChosen",
    "InterruptedRename.HealDoesNotCompleteAStepThatOnlyAnAbsentBrickHasTaken",
    *(f"Store/StoreCrash.*/{command}" for command in ("Create", "Start", "Set", "SetAll")),
    "Sets/ReplaceTest.AFileThatIsCreatedDuringTheRenameIsNeverReplaced/*",
    # These heal a file of several MiB.
    "FewMessagesTest.OfALargeFileOnlyWhatDiffersIsCopied",
    "HealOfTwoTest.WhatIsHalfCopiedIsNotReadWhenTheSourceIsLost", "HealWhileAwayTest.ACopyThatIsNotWholeBlamesItself",
    "IncompleteReplicaTest.HealMakesTheReplicasOfALargeDirtyFileEqual",
    # These wait for seconds of real time, or create many files.
    "PosixCrashTest.AKilledBrickIsServedAgain",
    "IndexTest.StoreSaysThatABaseFileIsFull",
    "RecoveryTest.ListsChangedObjectsInPages",
    "S3Listing.EqualsThatOfASortedList",
    "DelegationTable.AFullTableDropsOnlyTheLongestIdleHolder",
    "FuseSwitch.WaitsForRequestsThatAreUnderWay",
    "Growth.ShardsAndVeryLargeDirectoriesGetEqualRanges", "Planner.RepeatedGrowthDoesNotDrift",
    "LaggingBrick.PausesOfOneBrickAfterAnotherCostNoErrorAndNoFile",
    "LongTask.ABrickGetsNoMoreRequestsOnMoreNodes", "LongTask.ABatchSharesItsSyncsIfTheBricksConfirmThem",
    "S3Limits.AKeyWithTooManyConnections*",
    "Slow/S3Versions.*",
    "Slow/S3Durability.*", "S3Limits.OneConnectionTooMany*", "S3Limits.AnUploadExpires*",
    # Each of these takes several seconds, because it repeats its scenario or moves many files.
    "Layouts/AtomicNamesTest.WaitingRequestsDoNotShutOutTheOutcome/*", "S3Listing.BricksKeepTheirSortedNamesCurrent",
    "Planner.GrowthMovesOnlyTheShareOfTheNewSubvolumes", "Planner.RemovalMovesNoFilesOfOtherSubvolumes",
    "Pipeline.AWriteThatIsOvertakenOnSomeBricksLeavesNoHoleAndNoBlame", "Relayed.ABrickThatDiesInMidStreamFailsNoWrite",
    "ApplyOnce.WhileTheFileMigrates", "WholeTask.NodesOfAReplicaDivideItsFiles",
    "HealOrderTest.FillsCreatedFilesBeforeItHasCreatedAllNames",
    "DiskErrorTest.CopiesWithDifferentBadSectorsCompleteEachOther",
    "ShardTest.ItIsOneFileWhateverTwoClientsDoInTurn", "ShardTest.ClientsThatMakeOneFileLongerCountEachByteOnce",
    "FaultTest.NoAnsweredChangeIsLostWhileABrickIsAway", "FailedRequest.ARebalanceHidesNoFileThatStays",
    "DisputeTest.FilesWithoutGfidAreHealedInEveryStateOfTheirDirectory",
    "PrefetchTest.AProgramThatReadsNumberedFilesInOrderGetsNoOthers",
    "NameRecoveryTest.ARenameIsAtomicWithoutBackReferences", "InterruptedRename.AFileHasOneOfItsNames",
    "LongTask.ANewProcessResumesWithTheCommitHashAndTheCounters",
    "RecycleTest.CostsLittleOnFragments", "RecycleTest.CostsLittleOnSeveralSubvolumes",
    "LoggedRenameTest.FilesAreSavedToFragmentsInFewRoundTrips",
    "LoggedRenameTest.FilesAreSavedToSeveralSubvolumesInFewRoundTrips",
    "InterruptedTruncation.LeavesTheOldOrTheNewFileThroughEachEntryPoint",
    "LaggingBrick.OneFileThatNeedsTheBrickIsFoundAmongManyThatDoNot",
    "FuseSwitch.ALockThatIsGrantedAfterTheTimeoutOfTheSwitchIsHeldOnTheNewGraph",
    "FuseSwitch.AFileThatIsReleasedWhileItMovesIsClosedOnTheNewGraph",
    "Store/StoreCrash.*/Delete", "RaftSimulation.EveryHistoryIsOneHistory",
    "AbsentBrickTest.AnEarlierTruncationDoesNotEmptyASyncedFileAfterASecondPowerLoss",
    "DisputeTest.AClientAloneAppliesEveryPolicy", "DisputeTest.EveryCommandEndsASplitBrainOfDataAndOfANameInEveryForm",
    "DurabilityTest.AllBricksLosePowerAndSyncedDataStays", "FaultTest.WhatOneOfTwoBricksHasRemovedIsThereOrNot",
    "FaultTest.TheTargetOfAnInterruptedRenameSurvivesTheRemovalOfItsSource",
    "Formats/StripeTest.ItIsOneFileWhateverIsDone/*", "GroupCommitTest.TheGroupOfADeadClientStaysOrGoesAsAWhole",
    "GroupedWriteTest.ChangesNothingIfOneCallFails", "Pipeline.MovesMoreThanTheLargestWritePerRoundTrip",
    "Quick/S3Versions.NoAcknowledgedVersionIsLostOrReordered/*",
    "S3Limits.StalledUploadsShareTheBudgetAndLetOtherTransfersPass",
    # The quick suite counts round trips on replica 3 only.
    "Layouts/*TreeTest.*/1", "Layouts/*TreeTest.*/2",
    # The quick suite runs these on other layouts, or in other modes.
    "Layouts/DegradedLayoutTest.*/2", "Layouts/AttachedLayoutTest.*/5", "Modes/RmdirStepsTest.*/2",
    "Seeds/SharedFolder.OnGroupsOfCopies/*", "Layouts/LockDelegationTest.*/2",
    "Layouts/OutdatedGraphTest.*/3", "Layouts/ShardedTest.*/1", "Layouts/PutMessagesTest.*/3", "Sets/AtomicPutTest.*/1",
    *later_seeds("AccountingTest.*/", first=5),
    *later_seeds("DistributeFailure.*/", "DistributeRace.*/", "RebalanceRace.*/", "SharedFolder.*/", "WholeTask.*/",
                 first=1),
    *later_seeds("ChaosTest.*seed_", "ReconnectTest.*seed_", "ReuseTest.*seed_", first=2),
]


class Counts(NamedTuple):
    passed: int = 0
    failed: int = 0
    skipped: int = 0
    unexpected_skips: tuple = ()  # descriptions; each is also counted as failed
    left_out: tuple = ()  # the lacking need of each such test


def _ended(word, output):
    """The number of lines in which GoogleTest reports that one test ended with this result."""
    return len(re.findall(rf"\[ +{word} +\] .* \(\d+ ms\)$", output, re.MULTILINE))


def _skips(output):
    """(name, reason) of each test that GoogleTest skipped."""
    for test in output.split("[ RUN      ] ")[1:]:
        if found := re.search(r"^\[  SKIPPED \] (\S+).* \(\d+ ms\)$", test, re.MULTILINE):
            yield found.group(1), test[:found.start()].rpartition(": Skipped\n")[2].strip()


def count(record, lacking=()):
    """The Counts of one program. A program that reports no single tests counts as one test."""
    output = (record.get("stdout") or "") + (record.get("stderr") or "")
    if record["result"] == "SKIP":
        return Counts(failed=1, unexpected_skips=(f"the whole program: {output.strip()}",))
    passed, skipped = _ended("OK", output), list(_skips(output))
    left_out = [need for _, reason in skipped if (need := needs.of_skip(reason, lacking))]
    unexpected = [f"{name}: {reason}" for name, reason in skipped
                  if not needs.of_skip(reason, lacking) and not skips.is_expected(name, reason)]
    expected = len(skipped) - len(unexpected) - len(left_out)
    if found := re.search(r"^OK \(.*skipped=(\d+)", output, re.MULTILINE):
        unexpected.append(f"{found.group(1)} Python tests")
    if "[==========] Running 0 tests" in output:
        unexpected.append("the whole program: its filter selects no test")
    failed = len(unexpected)
    if record["result"] not in ("OK", "EXPECTEDFAIL"):
        failed += max(1, _ended("FAILED", output))
    elif not (passed or skipped or unexpected):
        passed = 1
    return Counts(passed, failed, expected, tuple(unexpected), tuple(left_out))


def short_name(name):
    """Meson puts the project and the suite before the name of a test."""
    return name.rpartition(" / ")[2]


def leave_out(build, words, lacking):
    """Returns the names of the chosen programs that run without these needs, and (need, name) of the others."""
    listed = subprocess.check_output(["meson", "test", "-C", build, "--no-rebuild", "--list", *words], text=True)
    lacked = {name: needs.of_program(name, lacking) for name in map(short_name, listed.splitlines())}
    return [name for name in lacked if not lacked[name]], [(need, name) for name, need in lacked.items() if need]


def run(build, words, lacking=()):
    """Runs meson's tests; one record for each program."""
    log = build / "meson-logs" / "testlog.json"
    log.unlink(missing_ok=True)
    command = ["meson", "test", "-C", build, "--no-rebuild", "--print-errorlogs", "--timeout-multiplier", "3"]
    command += ["--num-processes", str(len(os.sched_getaffinity(0)) + 1)]  # some programs mostly wait
    status = subprocess.run([*command, *words], stdin=subprocess.DEVNULL).returncode
    records = [json.loads(line) for line in log.read_text().splitlines()] if log.exists() else []
    for record in records:  # meson prints only the end of a long log
        for name in sorted(set(re.findall(r"^\[  FAILED  \] (\S+\.[\w/]+)", record.get("stdout", ""), re.MULTILINE))):
            print(f"FAIL {record['name']}: {name}")
    if not records or status != 0 and not any(count(record, lacking).failed for record in records):
        records.append({"name": "meson test", "result": f"exit status {status}"})
    return records


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    parser.add_argument("build", type=Path)
    parser.add_argument("--summary", type=Path, required=True)
    parser.add_argument("--quick", action="store_true")
    parser.add_argument("names", nargs="*")
    needs.add_option(parser)
    options = parser.parse_intermixed_args()

    os.environ["ASHLAR_STRICT_INVARIANTS"] = "1"
    excluded = list(SLOW_CASES) if options.quick else []
    words = (["--no-suite", "long", "--no-suite", "lint"] if options.quick else []) + options.names
    left_out = []
    if options.without:
        words, left_out = leave_out(options.build, words, options.without)
        cases = [(need, case) for need, program, case in needs.CASES
                 if need in options.without and program in words and case not in excluded]
        left_out += cases
        excluded += [case for _, case in cases]
    if excluded:
        os.environ["GTEST_FILTER"] = "-" + ":".join(excluded)
    records = run(options.build, words, options.without) if words or not left_out else []
    counts = [count(record, options.without) for record in records]
    for record, one in zip(records, counts):
        left_out += [(need, short_name(record["name"])) for need in one.left_out]
        if one.skipped:
            reasons = {reason for name, reason in _skips(record.get("stdout", "")) if skips.is_expected(name, reason)}
            print(f"SKIP {one.skipped} tests of {record['name']}: {'; '.join(sorted(reasons))}")
        if unexpected := one.unexpected_skips:
            more = f" (and {len(unexpected) - 1} more)" if len(unexpected) > 1 else ""
            print(f"FAIL {record['name']} skipped {unexpected[0]}{more}")
    if any(one.unexpected_skips for one in counts):
        print(f"An unexpected skip is a failure; {skips.advice()}.")
    needs.report(left_out)
    sums = {key: sum(getattr(one, key) for one in counts) for key in ("passed", "failed", "skipped")}
    options.summary.write_text(json.dumps({**sums, "left_out": len(left_out), "unsteady": []}))
    sys.exit(1 if sums["failed"] else 0)


if __name__ == "__main__":
    main()
