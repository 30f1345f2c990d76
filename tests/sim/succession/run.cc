#include "tests/sim/succession/run.h"

#include "tests/sim/succession/operator.h"

namespace tenure::sim::succession {

ScenarioOutcome Run(std::uint64_t seed, const Options& options) {
  Scene scene(seed, options);
  Judge judge(scene);
  Site site(scene, judge);
  Operator admin(scene, judge, site);
  const bool assert_new = scene.Chance(0.8);
  for (Server* server : site.Servers()) server->Start(assert_new);
  admin.Repair();
  site.Pass(scene.Seconds(1, 3));
  admin.Backup();
  for (auto rounds = 2 + scene.world.RandomBelow(2); rounds > 0 && !scene.violated(); --rounds) {
    judge.excuses.NextRound();
    if (scene.Chance(0.5)) admin.MissMounts();
    if (scene.Chance(0.3)) admin.RecoverLaggard();
    while (scene.Chance(0.25)) admin.Remove(site.Servers()[0]->name());
    site.Disturb(3);
    if (scene.Chance(0.4)) admin.Backup();
    const bool sloppy = scene.Chance(0.6);
    const std::uint64_t step = scene.world.RandomBelow(4);
    if (step == 0) {
      admin.StartAnew(sloppy);
    } else if (step == 1) {
      admin.Recover(sloppy);
    } else {
      admin.Restore(sloppy);
    }
    // Old clients stay with an old cluster that serves. Only a new one meets the successor then.
    if (scene.Chance(0.8)) site.RestartClient();
    site.Disturb(scene.Chance(0.5) ? 0 : 4);
    site.Pass(scene.Seconds(0, 14));
    site.Heal();
    site.Pass(scene.Seconds(1, 3));
    admin.CheckNewClient();
    admin.Repair();
    site.CheckObservers();
    judge.Decide();
  }
  return scene.Finish();
}

}  // namespace tenure::sim::succession
