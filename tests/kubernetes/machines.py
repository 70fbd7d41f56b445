# SPDX-License-Identifier: Apache-2.0
"""A Kubernetes cluster that runs pods: the real API server, controllers, scheduler, kube-proxy and CoreDNS, with kubelet.py.

It takes over the caller's network and mounts, which must be in namespaces of their own. The caller then routes between the pods,
and resolves names as a pod in the namespace "shop" does.
"""
import os
import pathlib

from kubelet import MACHINES, Kubelet, resolv_conf, run

from lib import conda, released, settings
from lib.certs import Authority
from lib.container import make_image
from lib.kubernetes_api import CONTROLLERS, Kubernetes
from lib.process import Process

HOST = "10.88.0.1"
NOT_READY_AFTER_S = 15  # for a lost machine; Kubernetes' default is 50
EARLIER = {released.VERSIONS[released.PREVIOUS]: released.PREVIOUS}  # image tags that contain a released program, with its commit


class Machines(Kubernetes):
    controllers = (f"{CONTROLLERS},statefulset-controller,endpointslice-controller,node-lifecycle-controller,taint-eviction-controller,"
                   "persistentvolume-binder-controller,persistentvolumeclaim-protection-controller,garbage-collector-controller,"
                   "disruption-controller,clusterrole-aggregation-controller,namespace-controller")
    controller_options = (("node_monitor_grace_period", f"{NOT_READY_AFTER_S}s"),)

    def __init__(self, folder: pathlib.Path) -> None:
        self.tools = conda.install("charts") / "bin"
        make_network(folder)
        run("mount", "--mkdir", "-t", "tmpfs", "-o", "mode=700", "none", folder / "etcd")  # a busy disk would hold up the Services
        super().__init__(folder, Authority(folder), 6443, HOST)
        self.kubelet = Kubelet(self, folder, make_images(folder))
        self.kubelet.start()
        self.run("kube-scheduler", kubeconfig=self.kubeconfig, leader_elect="false", secure_port=0)
        # The zeros keep kube-proxy from changing settings of the host's kernel.
        self.run("kube-proxy", kubeconfig=self.kubeconfig, proxy_mode="nftables", hostname_override=MACHINES[0], oom_score_adj=0,
                 conntrack_max_per_core=0, conntrack_tcp_timeout_established=0, conntrack_tcp_timeout_close_wait=0)
        self.start_dns()

    def start_dns(self) -> None:
        (self.folder / "Corefile").write_text(f"cluster.local {{\nkubernetes {{\nkubeconfig {self.kubeconfig} test\n}}\n}}\n"
                                              ". {\ntemplate ANY ANY {\nrcode NXDOMAIN\n}\n}\n")
        self.processes.append(Process([self.tools / "coredns", "-conf", self.folder / "Corefile"], self.folder / "coredns.log"))

    def environment(self) -> dict[str, str]:
        """Returns the environment for a shell with helm, kubectl and coffer."""
        folders = pathlib.Path(__file__).resolve().parent, self.tools, pathlib.Path(settings.coffer_bin()).parent
        return {"PATH": ":".join([*map(str, folders), os.environ["PATH"]]), "HOME": str(self.folder), "KUBECONFIG": str(self.kubeconfig),
                "REAL_KUBECTL": str(self.bin / "kubectl"), "PODS": str(self.kubelet.folder)}


def make_network(folder: pathlib.Path) -> None:
    run("mount", "--mkdir", "-t", "tmpfs", "none", "/run/netns")
    (folder / "resolv.conf").write_text(resolv_conf(HOST, "shop"))
    run("mount", "--bind", folder / "resolv.conf", "/etc/resolv.conf")
    run("ip", "link", "set", "lo", "up")
    run("ip", "link", "add", "cluster", "up", "type", "bridge")
    run("ip", "address", "add", HOST, "dev", "cluster")
    run("ip", "route", "add", "default", "dev", "cluster")  # kube-proxy's rules see only packets that have a route
    pathlib.Path("/proc/sys/net/ipv4/ip_forward").write_text("1")
    # Otherwise, for up to five minutes, a connection that reuses the port of an unanswered one goes to the same dead pod.
    for state in "syn_sent", "unacknowledged", "max_retrans":
        pathlib.Path(f"/proc/sys/net/netfilter/nf_conntrack_tcp_timeout_{state}").write_text("3")


def make_images(folder: pathlib.Path) -> dict[str, pathlib.Path]:
    programs = {"": None} | {tag: released.BUILT / commit / "coffer" for tag, commit in EARLIER.items() if (released.BUILT / commit).exists()}
    for tag in programs:
        (folder / f"image{tag}").mkdir()
    return {tag: make_image(folder / f"image{tag}", program) for tag, program in programs.items()}
