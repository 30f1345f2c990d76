"""Replicas under dns:// start, stop and crash at random."""
import random
import time

from scene import Scene, main

STEPS = 56  # their pauses add up to about 90 s


class ChurnTest(Scene):
    def take_step(self, dice):
        platform = self.platform
        staying, ready = platform.staying(), platform.ready_pods()
        chance = dice.random()
        if len(staying) < 3 or (chance < 0.4 and len(staying) < 7):
            platform.add(dice.randint(1, 3))
        elif chance < 0.85 and len(ready) > 1:
            platform.terminate(dice.sample(ready, dice.randint(1, len(ready) - 1)))
        elif len(voters := platform.voters()) == 3:  # fewer voters would not survive a crash
            platform.delete([dice.choice(voters)])

    def pause(self, seconds):
        """The platform goes on deleting the pods that have stopped."""
        end = time.monotonic() + seconds
        self.platform.until(lambda: time.monotonic() >= end, 'the end of a pause')

    def test_nothing_is_lost_in_random_churn(self):
        dice = random.Random(1)
        self.begin(5)
        for _ in range(STEPS):
            self.take_step(dice)
            self.pause(dice.uniform(0.2, 3))
        self.platform.add(3)
        self.assert_nothing_lost()


if __name__ == '__main__':
    main()
