"""Runs the shell commands of the manual on real members, in a network namespace that has the pages' addresses.

    commands_test.py PROGRAMS [TEST...]
"""
import contextlib
import json
import os
import re
import shutil
import signal
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
sys.path.insert(0, str(ROOT / 'tests/support'))
import processes  # noqa: E402
from manual import block  # noqa: E402

PROGRAMS = Path(sys.argv[1]).resolve()
THREE = 'n1=10.0.0.1:7400,n2=10.0.0.2:7400,n3=10.0.0.3:7400'


def cron_job(name):
    """The variables and the command of a crontab, as a script."""
    *variables, job = block(name).splitlines()
    command = job.split(maxsplit=5)[5].replace('/usr/local/bin/', '').replace('\\%', '%')
    return ''.join(f'export {each}\n' for each in variables) + command


class CommandsTest(unittest.TestCase):
    def setUp(self):
        self.folder = Path(self.enterContext(tempfile.TemporaryDirectory()))
        (self.folder / 'examples').symlink_to(ROOT / 'examples')
        (self.folder / 'build').symlink_to(PROGRAMS)
        self.environment = {'PATH': f'{self.folder}:{PROGRAMS}:{os.environ["PATH"]}', 'HOME': str(self.folder)}
        self.program('COMMAND', 'echo "token $TENURE_FENCING_TOKEN"')

    def program(self, name, script):
        (self.folder / name).write_text(f'#!/bin/sh\n{script}\n')
        (self.folder / name).chmod(0o755)

    def start(self, script, output=subprocess.DEVNULL):
        """The script's processes run until the end of the test."""
        process = processes.start(['bash', '-ec', script], cwd=self.folder, env=self.environment,
                                  stdin=subprocess.DEVNULL, stdout=output, stderr=output)
        self.addCleanup(self.kill, process)
        return process

    def kill(self, process):
        with contextlib.suppress(ProcessLookupError):
            os.killpg(process.pid, signal.SIGKILL)
        process.wait()
        processes.until(lambda: subprocess.run(['pgrep', '-r', 'D,R,S', '-g', str(process.pid)],
                                               stdout=subprocess.DEVNULL).returncode, lambda: 'its group lives on')

    def attempt(self, script):
        with tempfile.TemporaryFile('w+') as output:
            status = self.start(script, output).wait(timeout=2 * processes.PATIENCE)
            output.seek(0)
            return status, output.read()

    def run_script(self, script):
        status, output = self.attempt(script)
        self.assertEqual(status, 0, f'{script}\n{output}')
        return output

    def repeat(self, script):
        processes.until(lambda: self.attempt(script)[0] == 0, lambda: f'{script}: {self.attempt(script)}')

    def member(self, number, flags='', wrap='{}'):
        serve = block('serve_first_of_three').strip().replace('--id=n1', f'--id=n{number}')
        return self.start(wrap.format(f'{serve} {flags}', number))

    def cluster(self, **options):
        self.run_script(block('deploy_make_secret'))
        members = [self.member(n, options.get('flags', '').format(n), options.get('wrap', '{}')) for n in (1, 2, 3)]
        exported = self.run_script(block('export_three_endpoints') + 'env | grep ^TENURE_')
        self.environment.update(line.split('=', 1) for line in exported.splitlines())
        self.run_script('tenure init')
        self.run_script('tenure once kept -- echo first')
        self.repeat('tenure status --may-stop-one')
        return members

    def one_member(self):
        self.start(block('serve_with_status_page'))
        self.repeat('tenure status --ready')

    def members(self):
        return sorted(each['id'] for each in json.loads(self.run_script('tenure status --json'))['members'])

    def expect_outcome_is_kept(self):
        self.assertRegex(self.run_script(f'tenure inspect key kept --timeout={processes.PATIENCE}s'), 'first')

    def test_first_program_runs_as_one_process_and_as_three(self):
        runs = [block(name).partition('\n\n')[2] for name in ('readme_build_core', 'readme_build_cluster')]
        output = self.run_script(''.join(runs))
        self.assertRegex(output, r'\A(\S+ prints with token \d+\n){4}\Z')
        tokens = [int(token) for token in re.findall(r'token (\d+)', output)]
        self.assertEqual(tokens, sorted(set(tokens)))

    def test_locks_history_limits_and_quotas(self):
        self.one_member()
        self.program('make', 'echo made')
        *commands, break_lock = block('lock_shell_commands').splitlines()
        self.assertEqual(self.run_script('\n'.join(commands)).count('made'), 2)
        for name in 'report', 'printer/3':
            holder = self.start(f'tenure lock {name} -- sh -c "touch held; exec tail -f /dev/null"')
            self.repeat('rm held')
            self.run_script(break_lock.replace('report', name))
            self.assertEqual(holder.wait(), 76)
        self.assertRegex(self.run_script(block('history_of_one_name')), 'printer/3 +broken')
        self.run_script(block('history_of_a_period'))
        self.assertIn('64 MiB', self.run_script(block('history_change_settings')).replace('64MiB', '64 MiB'))
        self.assertIn('500000', self.run_script(block('show_and_raise_limits')))
        self.assertIn('orders.example.com', self.run_script(block('set_client_quotas')))

    def test_pipeline_keeps_its_environment_between_steps(self):
        self.one_member()
        self.program('make', 'echo "made $1"')
        deploy, test = block('reserve_in_shell').splitlines()
        self.assertIn('made deploy', self.run_script(deploy))
        self.assertEqual(self.attempt('tenure lock staging --try -- true')[0], 75)
        self.assertIn('made test', self.run_script(test))
        self.run_script('tenure lock staging --try -- true')

    def test_shared_values(self):
        self.one_member()
        self.assertRegex(self.run_script(block('values_in_shell')),
                         r'(?s)^\d+\n10.0.0.5:5432\nNAME.*db/primary +\d+ .* 10.0.0.5:5432\n$')

    def test_work_group(self):
        self.one_member()
        self.program('process-partition', 'touch "partition-$TENURE_PARTITION"; exec tail -f /dev/null')
        self.start(block('group_work_command'))
        self.repeat('test -e partition-53')
        for look in block('group_inspect_commands').splitlines():
            if 'tenure watch' in look:
                self.start(f'exec >changes; {look}')
                self.repeat('grep -q state changes')
            else:
                self.assertRegex(self.run_script(look), '10.0.0.1:80|orders')

    @unittest.skipUnless('CI' in os.environ or shutil.which('jq'), 'jq is missing')
    def test_filter_of_the_log_finds_a_lost_lock(self):
        serve, select = block('serve_with_json_log'), block('filter_log_for_lost_locks')
        self.start(f'exec 2>member.log; {serve}')
        self.assertEqual(self.attempt('tenure lock a -- sh -c "tenure break lock a; tail -f /dev/null"')[0], 76)
        self.repeat(f'{select.strip()} | grep -q broken')

    def test_pin_and_cron_job(self):
        self.cluster()
        pinned = block('lock_with_pinned_cluster')
        self.assertEqual(self.attempt(pinned)[0], 64)
        cluster = json.loads(self.run_script('tenure status --json'))['cluster']
        self.assertIn('token', self.run_script(re.sub('[0-9a-f]{32}', cluster, pinned)))
        self.program('backup', 'echo ran >>runs')
        self.program('date', 'echo 2026-12-19')  # so that midnight cannot pass
        for _ in range(2):
            self.run_script(cron_job('jobs_daily_crontab'))
        self.assertEqual((self.folder / 'runs').read_text(), 'ran\n')

    def test_key_of_a_tick_shows_its_outcome_until_it_is_forgotten(self):
        self.cluster()
        inspect, forget = block('jobs_inspect_tick').splitlines()
        self.run_script(inspect.replace('inspect key', 'once') + ' -- echo written')
        self.assertIn('written', self.run_script(inspect))
        self.run_script(forget)
        self.assertIn('anew', self.run_script(inspect.replace('inspect key', 'once') + ' -- echo anew'))

    def test_rolling_restart_keeps_the_state_of_members_in_memory(self):
        self.cluster(wrap='while :; do {0} & echo $! >10.0.0.{1}.pid; wait; done')
        self.program('ssh', 'pid=$(cat "$1.pid") && kill $pid && tail -s 0.05 --pid=$pid -f /dev/null && echo "$1"')
        self.assertEqual(len(re.findall(r'^10\.0\.0\.\d$', self.run_script(block('rolling_restart_loop')), re.M)), 3)
        self.expect_outcome_is_kept()

    def test_dead_member_is_replaced(self):
        self.kill(self.cluster()[2])
        self.start(block('replace_member_start_new').replace('/var/lib/tenure', 'data'))
        self.run_script(block('replace_member_commands'))
        self.assertEqual(self.members(), ['n1', 'n2', 'n4'])

    def test_members_are_added_and_removed(self):
        self.cluster()
        self.start(f'tenure serve --id=n4 --cluster={THREE},n4=10.0.0.4:7400')
        for command in block('add_and_remove_members').splitlines():
            self.repeat(command)  # the page says that a transfer may need that
        self.assertEqual(self.members(), ['n1', 'n3', 'n4'])

    def lose_majority(self):
        members = self.cluster(flags='--data=data{}')
        self.repeat('tenure member transfer n2')
        for number in 1, 3:
            self.kill(members[number - 1])
            shutil.rmtree(self.folder / f'data{number}')

    def test_recovery_with_members_that_run_again(self):
        self.lose_majority()
        for number in 1, 3:
            self.member(number, f'--data=data{number}')
        self.repeat('tenure status | grep -q "member recover"')
        self.run_script(block('recover_with_running_members'))
        self.expect_outcome_is_kept()

    def test_recovery_without_them(self):
        self.lose_majority()
        self.repeat('tenure status | grep -q "a leader needs"')
        self.run_script(block('recover_without_lost_members'))
        self.expect_outcome_is_kept()

    def test_cluster_with_certificates(self):
        self.assertIn('leader', self.run_script(block('start_cluster_with_tls')))
        self.assertEqual(self.attempt('tenure status --endpoints=127.0.0.1:7401')[0], 64)

    def test_nightly_backup(self):
        self.cluster()
        del self.environment['TENURE_ENDPOINTS'], self.environment['TENURE_SECRET_FILE']
        (self.folder / 'backups').mkdir()
        backup = cron_job('backup_nightly_crontab')
        self.run_script(re.sub(r'n(\d):7400', r'10.0.0.\1:7400', backup))
        self.assertIn('intact', self.run_script('tenure restore --check backups/*.backup'))

    def test_bearer_token(self):
        *prepare, lock = block('lock_with_bearer_token').splitlines()
        self.run_script('\n'.join(['examples/certificates.sh certs n1', *prepare]))
        self.start('tenure serve --id=n1 --cluster=n1=127.0.0.1:7400 --new --permissions=rules '
                   '--tls-cert=certs/n1.pem --tls-key=certs/n1.key --tls-ca=certs/ca.pem')
        self.assertIn('token', self.run_script(lock))
        self.assertEqual(self.attempt(lock.replace('orders/1', 'billing/1'))[0], 64)


if __name__ == '__main__':
    if 'TENURE_IN_NAMESPACE' not in os.environ:
        unshare = ['unshare', '--map-root-user', '--net']
        if not shutil.which('ip') or subprocess.run([*unshare, 'true']).returncode:
            print('skipped: this needs iproute2 and a network namespace')
            sys.exit(77)
        os.execvpe('unshare', [*unshare, sys.executable, '-B', *sys.argv], {**os.environ, 'TENURE_IN_NAMESPACE': '1'})
    subprocess.run('ip link set lo up && ip address add 10.0.0.1/24 dev lo', shell=True, check=True)
    unittest.main(argv=sys.argv[:1] + sys.argv[2:])
