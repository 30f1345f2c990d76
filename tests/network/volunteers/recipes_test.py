"""Replicas under dns://, as the recipes for Compose and Kubernetes set them up."""
import json
import os

from scene import ROOT, Scene, main, pods

TOOLS = ROOT / 'build/tools'


class RecipesTest(Scene):
    def tool(self, path):
        if not (TOOLS / path).exists() and 'CI' not in os.environ:
            self.skipTest('`tests/setup.sh tools` installs it')
        return TOOLS / path

    def test_compose_service_scales_and_its_health_check_passes(self):
        platform = self.platform
        compose = self.tool('compose/bin/docker-compose')
        text = platform.run(compose, f'--file={ROOT}/examples/compose/scaled.yaml', 'config', '--format=json')
        service = json.loads(text)['services'][pods.NAME]
        self.assertEqual(service['environment'], platform.variables)
        self.begin(service['scale'])
        platform.await_ready(platform.add(2))
        for pod in platform.pods:
            platform.run(*service['healthcheck']['test'][1:], inside=pod)
        platform.switch_over()
        self.assert_nothing_lost()
        platform.stop(platform.settle())
        self.assert_nothing_lost()

    def test_kubernetes_deployment_rolls_and_survives_a_crash_of_all_containers(self):
        platform = self.platform
        kubectl = self.tool('bin/kubectl')
        deployment = json.loads(platform.run(kubectl, 'patch', '--local', '--type=merge', '--patch={}', '--output=json',
                                             f'--filename={ROOT}/examples/kubernetes/deployment/deployment.yaml'))
        container, = deployment['spec']['template']['spec']['containers']
        platform.variables = {each['name']: each['value'] for each in container['env']}
        self.begin(deployment['spec']['replicas'])
        platform.roll()
        self.assert_nothing_lost()
        for pod in platform.pods:
            pod.crash()
        for pod in platform.pods:
            pod.start()
        self.assert_nothing_lost()


if __name__ == '__main__':
    main()
