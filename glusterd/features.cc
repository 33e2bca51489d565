// The list of features.
#include "glusterd/bitrot/bitrot.h"
#include "glusterd/classes/classes.h"
#include "glusterd/console/listener.h"
#include "glusterd/credentials/credentials.h"
#include "glusterd/georep/supervisor.h"
#include "glusterd/glusterd.h"
#include "glusterd/handlers/handlers.h"
#include "glusterd/heal/heal.h"
#include "glusterd/health/health.h"
#include "glusterd/journal/journal.h"
#include "glusterd/monitor/monitor.h"
#include "glusterd/notifications/notifications.h"
#include "glusterd/profile/profile.h"
#include "glusterd/qos/qos.h"
#include "glusterd/quota/quotas.h"
#include "glusterd/recycle/recycle.h"
#include "glusterd/s3/s3.h"
#include "glusterd/salvage/salvage.h"
#include "glusterd/snapshots/snapshots.h"
#include "glusterd/spares/spares.h"

namespace ashlar::glusterd {
namespace {

template <class F>
void add_feature(Services& services) {
  if constexpr (std::constructible_from<F, Services&>)
    services.features.push_back(std::make_unique<F>(services));
  else
    services.features.push_back(std::make_unique<F>());
}

}  // namespace

// The features close in this order, and their metrics appear in it.
void add_features(Services& services) {
  add_feature<Spares>(services);
  add_feature<Notifications>(services);
  add_feature<Monitor>(services);
  add_feature<Bitrot>(services);
  add_feature<ChangeJournals>(services);
  add_feature<RecycleBins>(services);
  add_feature<Salvage>(services);
  add_feature<S3Gateways>(services);
  add_feature<Profiles>(services);
  add_feature<Quotas>(services);
  add_feature<Snapshots>(services);
  add_feature<GeorepSupervisor>(services);
  add_feature<Credentials>(services);
  add_feature<Heal>(services);
  add_feature<Qos>(services);
  add_feature<StorageClasses>(services);
  add_feature<BasicCommands>(services);
  add_feature<Health>(services);
  add_feature<ConsoleListener>(services);
}

}  // namespace ashlar::glusterd
