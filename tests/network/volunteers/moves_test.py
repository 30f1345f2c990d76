"""Follows "From a list, and back" of docs/use/random_names.md."""
import re

from scene import Scene, main, pods


def entry_of(pod):
    return f'{pod.name}={pod.ip}:{pods.PORT}'


def serve(pod, entries):
    pod.start(['tenure', 'serve', f'--id={pod.name}', f'--cluster={",".join(entries)}', f'--data={pod.name}.data'])


class MovesTest(Scene):
    def start_listed(self, further_entries=()):
        listed = [self.platform.create() for _ in range(3)]
        for pod in listed:
            serve(pod, [*map(entry_of, listed), *further_entries])
        return listed

    def replace(self, name, entry):
        self.platform.run('tenure', 'member', 'add', entry, f'--replace={name}')

    def move_to_dns(self, listed):
        platform = self.platform
        replicas = platform.add(4)
        platform.await_ready(replicas)
        for old, new in zip(listed, replicas):
            name, address = re.match(r'(\S+): .* at (\S+)\n', new.log()).groups()
            self.replace(old.name, f'{name}={address}')
        platform.until(lambda: not any(pod.runs() for pod in listed), 'the stop of the listed members')
        platform.delete(listed)

    def move_to_list(self):
        platform = self.platform
        replicas = platform.staying()
        voters = platform.status()['members']
        listed = self.start_listed([f'{voter["id"]}={voter["address"]}' for voter in voters])
        for old, new in zip(voters, listed):
            self.replace(old['id'], entry_of(new))
        self.assertCountEqual(platform.settle(), listed)
        platform.stop(replicas)
        return listed

    def shorten_list(self, listed):
        platform = self.platform
        for pod in listed:
            platform.until(lambda: platform.voters() and platform.status()['may_stop_one'], 'leave to stop a member')
            pod.process.terminate()
            platform.until(lambda: not pod.runs(), f'the stop of {pod}')
            serve(pod, map(entry_of, listed))

    def test_cluster_keeps_its_id_lock_and_key_from_a_list_with_disks_to_dns_and_back(self):
        platform = self.platform
        listed = self.start_listed()
        platform.run('tenure', 'init', '--endpoints=' + ','.join(f'{pod.ip}:{pods.PORT}' for pod in listed))
        platform.settle()
        self.create_state()

        self.move_to_dns(listed)
        self.assert_nothing_lost()
        platform.roll()
        self.assert_nothing_lost()

        self.shorten_list(self.move_to_list())
        self.assert_nothing_lost()


if __name__ == '__main__':
    main()
