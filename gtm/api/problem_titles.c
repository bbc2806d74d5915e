/* SPDX-License-Identifier: Apache-2.0
 *
 * A title for each kind of problem; a lint compares the names with deploy/docs/problems.md. See
 * problem_words.h.
 */
#include "gtm/api/api.h"
#include "gtm/api/problem_words.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* In the order of strcmp. @ is the subject without its noun: "www" of "pool/www". */
static const struct title {
    const char *name, *words;
} titles[] = {
    {"AddressMissing", "The host lacks an address for DNS"},
    {"AgentOff", "An agent is not at work"},
    {"AgentSilent", "The agent of @ is silent"},
    {"AlertNotDelivered", "Alerts do not reach @"},
    {"AlertRouteWrong", "Alerts cannot be sent as configured"},
    {"AliasWrong", "An alias points to nothing"},
    {"ApiNotListening", "The API does not listen"},
    {"ApprovalWaits", "The failover of @ waits for you"},
    {"ArchiveHole", "The archive of @ has a hole"},
    {"ArchiverFails", "@ cannot archive"},
    {"AuditBroken", "The audit chain is broken"},
    {"AutoNeedsApproval", "A failover of @ would need an approval"},
    {"AutomationPaused", "Automation is paused"},
    {"BudgetExceeded", "The fleets cost more than the budget"},
    {"CannotStepBack", "A node could not step back after a crash"},
    {"CapacityDiffers", "@ carries another load than configured"},
    {"CapacityRunsOut", "@ will outgrow its room"},
    {"CapacityUnknown", "Whether a lost region fits is not known"},
    {"CertificateExpiresSoon", "A certificate is at its end"},
    {"CertificateWrong", "A certificate cannot be used"},
    {"CheckNotMade", "A check cannot be made"},
    {"ClockOff", "A clock is wrong"},
    {"ConfigReloadFailed", "The new configuration was refused"},
    {"CopiesNotKept", "Copies of good files cannot be saved"},
    {"CostAbovePlan", "@ costs more than planned"},
    {"CostInefficient", "@ could be much cheaper"},
    {"DemandAboveRoom", "More is expected at @ than it can carry"},
    {"DiskNearlyFull", "A disk is nearly full"},
    {"DnsNotListening", "DNS is not answered on an address"},
    {"DrillFailed", "The last run of @ did not pass"},
    {"DrillOrder", "A drill has moved users away, for practice"},
    {"DrillOverdue", "@ is overdue"},
    {"DrillReportsFull", "A signed or annotated report of @ goes next"},
    {"DrillRuns", "@ runs"},
    {"DrillUndoFails", "A drill's fault cannot be taken back"},
    {"EndpointHeld", "@ is well again, but held back"},
    {"EndpointsNotChecked", "Endpoints are not checked"},
    {"ExecutorNotRunning", "A node cannot run failovers"},
    {"FateUnknown", "It is not known where etcd stands"},
    {"FleetCeiling", "A ceiling of @ is too low"},
    {"FleetDemandUnknown", "The demand of @ is not known"},
    {"FleetEventShort", "@ is not ready for an event"},
    {"FleetFloorPutBack", "Somebody puts the floor of @ back"},
    {"FleetLate", "Replicas of @ do not come"},
    {"FleetNotKept", "Nobody keeps the floors of @"},
    {"FleetProviderFailing", "The provider of @ fails"},
    {"FleetUnreached", "No node acts for @"},
    {"FleetWrong", "Fleet @ cannot work as configured"},
    {"ForecastDropped", "The forecast of @ is not trusted now"},
    {"ForecastLimited", "Forecasts know less than they could"},
    {"GeoDatabaseMissing", "The geography cannot be loaded"},
    {"GeoDatabaseStale", "The geography is old"},
    {"GroupNotFounded", "@ is not founded yet"},
    {"GroupStoreBehind", "etcd is behind the agents of @"},
    {"GroupUnprotected", "@ lacks a standby"},
    {"GroupUnreadable", "A record of @ cannot be read"},
    {"GroupWaits", "@ does not run as configured"},
    {"GuardMissing", "@ has no guard"},
    {"HealthUnknown", "No check has spoken of endpoints of @"},
    {"InMaintenance", "@ is in maintenance"},
    {"IntentDamaged", "A saved configuration is damaged"},
    {"IntentNotServed", "A node cannot serve the new configuration"},
    {"IsolatedFrozen", "A node's answers are frozen"},
    {"KindNotActive", "Part of the configuration has no effect"},
    {"KvCopyLags", "The copy @ is behind"},
    {"KvCopyStopped", "The copy @ is not fed"},
    {"KvDeadLetters", "The copy @ has refused keys"},
    {"KvLeaderDrained", "The leader of @ stays in a drained region"},
    {"KvMemberAway", "@ cannot be used"},
    {"KvNoMajority", "@ has no majority"},
    {"KvPlacement", "@ would not outlive a region"},
    {"KvQuota", "The etcd of @ is running out of space"},
    {"KvRefused", "@ cannot run as configured"},
    {"LagBeyondRpo", "The standbys of @ are too far behind"},
    {"LatencyTableMissing", "A policy has no table of latencies"},
    {"LatencyTableWrong", "A table of latencies is wrong"},
    {"LoadReportsStale", "Endpoints of @ do not report their load"},
    {"LoadUnknown", "The load of @ is not known"},
    {"MemberAdvice", "A setting of @ could be better"},
    {"MemberRebuilding", "@ is being rebuilt"},
    {"MemberTrouble", "The agent of @ has trouble"},
    {"MetricsNotListening", "Metrics are not served"},
    {"MixImpossible", "No mix of @ keeps every rule"},
    {"NoLeader", "No node leads"},
    {"NoVerdict", "No verdict comes on what is down"},
    {"NoZones", "No zone is configured"},
    {"NodeDrained", "A node is drained"},
    {"NodeFileWrong", "A node file is wrong"},
    {"NodeNameTaken", "Two nodes have the same name"},
    {"NothingApplied", "Nothing has been applied yet"},
    {"NothingServed", "A node answers nothing"},
    {"ObservationsDamaged", "Votes cannot be read"},
    {"OperationParked", "An operation on @ waits for you"},
    {"OverrideActive", "An order on @ is in force"},
    {"PanicHeld", "So much of @ fails that it is not believed"},
    {"PlanNotGreen", "The plan @ might not work now"},
    {"PlanStepSlow", "A step of plan @ takes far too long"},
    {"PlanWaitsForApproval", "The plan @ waits for your approval"},
    {"PoolDegraded", "Part of @ is not well"},
    {"PoolDown", "Nothing of @ serves"},
    {"PoolNotChecked", "Pools are not checked"},
    {"PoolerTrouble", "The pooler @ has trouble"},
    {"PricesUnusable", "The prices of @ cannot be used"},
    {"PrimaryLeaving", "The primary @ is to leave"},
    {"PrimaryLost", "The primary of @ is lost"},
    {"PushNotListening", "Heartbeats cannot arrive"},
    {"PushTokenMissing", "A token for heartbeats is missing"},
    {"RateLimiting", "Answers are being held back"},
    {"RegionDown", "@ is out"},
    {"RegionFull", "A region of @ is full"},
    {"RegionLossNotCovered", "@ would not survive the loss of a region"},
    {"RestartWouldFail", "A restart would fail"},
    {"RevisionTakenBack", "A new configuration was taken back"},
    {"RevocationsOld", "The list of revoked certificates is old"},
    {"RouteMatchesNobody", "A route matches nobody"},
    {"RuleOverridden", "An order on @ overrides safety rules"},
    {"SecondPrimary", "@ is a second primary"},
    {"SecretNotUsed", "The shared secret is not used"},
    {"SecretWrong", "A secret cannot be used"},
    {"SharedFate", "@ would take too much at once"},
    {"ShiftHeld", "The shift away from @ is held"},
    {"SignalUnknown", "A signal gives no number"},
    {"SlotIdle", "Nobody reads a slot on @"},
    {"SolverFailed", "The mix of @ was made without the solver"},
    {"StateDamaged", "The saved state was damaged"},
    {"StateLost", "Saved orders were lost"},
    {"StateNotSaved", "The state cannot be saved"},
    {"SteppedBack", "A node crashed, and serves what it had before"},
    {"StoreAlienObjects", "etcd holds keys that cannot be read"},
    {"StoreAway", "etcd does not answer"},
    {"StoreFull", "etcd is full"},
    {"StoreLarge", "etcd is nearly full"},
    {"StoreMemberAway", "A member of etcd does not answer"},
    {"StoreNotWritable", "etcd refuses writes"},
    {"StoreRefused", "etcd is not what this cluster left"},
    {"TailKept", "@ kept writes that its group lacks"},
    {"TrialNotPossible", "Changes are taken without a trial"},
    {"UpgradeFailed", "An upgrade failed"},
    {"UsersHaveNoRoom", "The users of @ do not fit"},
    {"VantageMissing", "A region has no vote"},
    {"VantageQuorumLost", "Too few regions have a vote"},
    {"VantageUnfit", "The network of @ is in doubt"},
    {"VerdictsDamaged", "Verdicts cannot be read"},
    {"WaitsToBegin", "@ waits to begin after an upgrade"},
    {"WritesLost", "@ may have lost writes"},
    {"WritesWait", "Writes to @ hang"},
    {"ZoneBehind", "@ is behind its primary"},
    {"ZoneExpired", "@ has expired"},
    {"ZoneFileWrong", "A zone file is wrong"},
    {"ZoneNotSaved", "The copy of @ cannot be saved"},
    {"ZoneNotTransferred", "@ has not been transferred"},
    {"ZoneRefreshFailed", "No primary of @ answers"},
    {"ZoneSerial", "@ changed, but its serial did not"},
    {"ZoneSerialWentBack", "The serial of @ went back"},
    {"ZoneShrunk", "A zone file lost most of its records"},
    {"ZoneSigned", "@ is signed, which gtm does not serve"},
};

static int compare(const void *name, const void *title)
{
    return strcmp(name, ((const struct title *)title)->name);
}

bool gtm_api_is_problem(const char *name)
{
    return bsearch(name, titles, sizeof(titles) / sizeof(titles[0]), sizeof(titles[0]), compare);
}

const char *gtm_api_problem_title(const char *name, const char *subject,
                                  char out[GTM_API_TITLE_BYTES])
{
    const struct title *title =
        bsearch(name, titles, sizeof(titles) / sizeof(titles[0]), sizeof(titles[0]), compare);
    const char *at = title ? strchr(title->words, '@') : NULL, *slash = strchr(subject, '/');
    if (at)
        snprintf(out, GTM_API_TITLE_BYTES, "%.*s%.160s%s", (int)(at - title->words), title->words,
                 slash && slash != subject ? slash + 1 : subject, at + 1);
    else
        snprintf(out, GTM_API_TITLE_BYTES, "%s", title ? title->words : name);
    return out;
}
