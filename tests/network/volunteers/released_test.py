"""An outside client of the last release, while replicas under dns:// are deployed.

tests/process/released.sh runs it. TENURE_RELEASED is the program `tenure` of that release.
"""
import os

from scene import Scene, main


class ReleasedTest(Scene):
    outside_client = os.path.abspath(os.environ['TENURE_RELEASED'])

    def test_client_keeps_its_lock_through_a_rolling_update(self):
        self.begin(5)
        self.platform.roll()
        self.assert_nothing_lost()

    def test_client_keeps_its_lock_through_blue_green(self):
        self.begin(5)
        self.platform.switch_over()
        self.assert_nothing_lost()


if __name__ == '__main__':
    main()
