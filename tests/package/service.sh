#!/bin/bash
# Installs, configures, upgrades and purges the package `tenure` as docs/start/installing.md says. It does so in namespaces of
# its own, on an overlay of the root file system, so the machine stays as it is.
#
# No systemd runs there. The test runs the unit's command itself, and records what the package asks of systemctl.
#
#   tests/package/service.sh PACKAGE.deb
set -euo pipefail
tree=$(cd "$(dirname "$0")/../.." && pwd)
fail() { echo "FAILED: $*"; exit 1; }

case $1 in
  --mount)
    root=$2/root
    { mount -t tmpfs none "$2" && mkdir "$2"/{upper,work,root} &&
      mount -t overlay none -o "lowerdir=/,upperdir=$2/upper,workdir=$2/work" "$root"; } || fail "no overlay can be mounted"
    mount -t proc none "$root/proc"
    mount --rbind /dev "$root/dev"
    mount -t tmpfs none "$root/run"
    mkdir -p "$root"/run/{systemd/system,test/bin}
    cp "$3" "$root/run/test/tenure.deb"
    cp --parents -t "$root/run/test" "$tree"/{examples/certificates.sh,tests/package/service.sh}
    for name in service_cluster_setting deploy_make_secret service_install_secret service_init_cluster; do
      "$tree/tests/manual/block.sh" $name >"$root/run/test/$name"
    done
    exec chroot "$root" env -i PATH=/run/test/bin:/usr/sbin:/usr/bin:/sbin:/bin \
      "/run/test$tree/tests/package/service.sh" --inside
    ;;
  --inside) ;;
  *)
    for needed in systemd-analyze systemd-sysusers ip setpriv curl; do
      command -v $needed >/dev/null || fail "$needed is not installed"
    done
    if dpkg -s tenure >/dev/null 2>&1 || [ -e /var/lib/tenure ]; then fail "this machine has its own Tenure"; fi
    isolated=(unshare --mount --net --uts --pid --fork --kill-child)
    "${isolated[@]}" true 2>/dev/null || fail "it needs root, for namespaces"
    scratch=$(mktemp -d)
    trap 'rmdir "$scratch"' EXIT
    timeout --signal=KILL 200 "${isolated[@]}" "$0" --mount "$scratch" "$1"
    exit
    ;;
esac

cd /run/test
trap '[ $? = 0 ] || tail -n 20 ./*.log' EXIT
unit=/usr/lib/systemd/system/tenure.service
own_unit=/etc/systemd/system/tenure.service
enabled=/etc/systemd/system/multi-user.target.wants/tenure.service
settings=/etc/tenure/tenure.conf
printf '#!/bin/sh\necho "$*" >>/run/test/systemctl.log\n' >bin/systemctl
printf '#!/bin/sh\nexec "$@"\n' >bin/sudo
chmod +x bin/*
# Container images forbid starting services, and leave out man pages.
rm -f /usr/sbin/policy-rc.d /etc/dpkg/dpkg.cfg.d/*

package() { : >systemctl.log; dpkg --no-triggers --force-unsafe-io "$@" >dpkg.log 2>&1 || fail "dpkg $*"; }
left_alone() { if grep -vE '^(daemon-reload|--quiet is-active .*)$' systemctl.log; then fail "$1 did the above"; fi; }
from_unit() { sed -n "s/^$1=//p" $unit; }

echo "A new installation is off, and refuses to start without a cluster"
package --install tenure.deb
left_alone "the installation"
[ ! -L $enabled ] || fail "the service is enabled"
gzip -t /usr/share/man/man1/tenure.1.gz
tenure completion bash | cmp - /usr/share/bash-completion/completions/tenure
tenure completion zsh | cmp - /usr/share/zsh/vendor-completions/_tenure
tenure completion fish | cmp - /usr/share/fish/vendor_completions.d/tenure.fish
systemd-analyze verify --man=no $unit >verify.log 2>&1 || fail "systemd-analyze rejects the unit"
if grep tenure verify.log; then fail "systemd-analyze reports the above"; fi

read -ra service <<<"setpriv --reuid=$(from_unit User) --regid=$(from_unit Group) --init-groups --no-new-privs \
  $(from_unit ExecStart)"
install -d -o tenure -g tenure "/var/lib/$(from_unit StateDirectory)" "/var/log/$(from_unit LogsDirectory)"
hostname alpha
ip link set lo up
for i in 1 2 3; do ip address add 10.0.0.$i/32 dev lo; done
status=0
timeout 60 "${service[@]}" >alpha.log 2>&1 || status=$?
[[ " $(from_unit RestartPreventExitStatus) " = *" $status "* ]] || fail "without a cluster, the status is $status"
grep -q cluster alpha.log || fail "the message does not name the missing setting"

echo "It refuses to start without a secret"
cluster=$(grep '^cluster ' service_cluster_setting)
echo "$cluster" >>$settings
status=0
timeout 60 "${service[@]}" >alpha.log 2>&1 || status=$?
[[ " $(from_unit RestartPreventExitStatus) " = *" $status "* ]] || fail "without a secret, the status is $status"
grep -q 'openssl rand -hex 32' alpha.log || fail "the message does not say how to make a secret"
sed -i '$d' $settings

echo "With the commented settings, it joins a cluster with a secret"
while read -r line; do
  grep -qxF "#$line" $settings || fail "the manual and tenure.conf have different examples"
done <service_cluster_setting
sed -i -E '/^#(id|listen|tls-[a-z]+|permissions) /!s/^#([a-z])/\1/' $settings
eval "$(cat deploy_make_secret service_install_secret)"
"${service[@]}" >alpha.log 2>&1 &
member=$!
for id in beta gamma; do
  tenure serve --id=$id --cluster="${cluster#* = }" --secret-file=tenure.secret >$id.log 2>&1 &
done
sh -ec "$(<service_init_cluster)" >client.log 2>&1 || fail "tenure init"
client() { TENURE_SECRET_FILE=tenure.secret "$@" >client.log 2>&1 || fail "$*"; }
client tenure lock first --endpoints=10.0.0.1:7400 -- true
curl -qfsS --noproxy '*' "http://$(sed -n 's/^http = //p' $settings)/livez" >curl.log 2>&1 || fail "the member is not live"
[ "$(from_unit Type)" != notify ] || grep -q libsystemd /proc/$member/maps || fail "the program cannot notify systemd"

echo "The other commented settings work in place of the secret"
"$tree/examples/certificates.sh" . alpha >certificates.log 2>&1
cp alpha.pem /etc/tenure/member.pem
cp alpha.key /etc/tenure/member.key
cp ca.pem /etc/tenure/ca.pem
echo 'certificate client.tenure.internal use *' >/etc/tenure/permissions
tenure serve --config=<(sed -E '/^secret-file /d; s/^#([a-z])/\1/' $settings) --show-config >show.log 2>&1 ||
  fail "a commented key is wrong"

echo "An upgrade keeps the member running, and keeps the settings"
ln -s $unit $enabled
package --install tenure.deb
left_alone "the upgrade"
grep -q 'one at a time' dpkg.log || fail "the upgrade does not ask for a rolling restart"
grep -qxF "$cluster" $settings || fail "the upgrade has replaced the settings"
client tenure lock second --endpoints=10.0.0.1:7400 -- true
kill -TERM $member
wait $member || fail "after SIGTERM, the status is $?"

echo "A purge stops the service, and keeps its data"
package --purge tenure
grep -qx 'stop tenure.service' systemctl.log || fail "the service was not stopped"
if [ -e $settings ] || [ -L $enabled ]; then fail "the settings or the service's link remain"; fi
if [ -z "$(ls /var/lib/tenure)" ] || [ ! -e /etc/tenure/tenure.secret ]; then fail "the data or the secret was deleted"; fi
grep -q '/var/lib/tenure is kept' dpkg.log || fail "the purge does not mention the data"

echo "A unit that the operator wrote is left alone"
printf '[Service]\nExecStart=/usr/local/bin/tenure serve\nDynamicUser=yes\n' | tee $own_unit >written
ln -s $own_unit $enabled
package --install tenure.deb
left_alone "the installation"
package --purge tenure
left_alone "the purge"
cmp written $enabled || fail "the operator's unit was changed or disabled"
