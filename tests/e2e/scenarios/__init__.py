"""The scenario modules, in the order in which they run: each has scenarios(world)."""

from . import cluster_spec, clusters, controllers, faults, image, install, lifecycle, metrics, operated, plugin, pod_settings, quickstart, replicated, topics, uninstall

MODULES = [image, install, quickstart, plugin, topics, metrics, clusters, pod_settings, cluster_spec, lifecycle, operated, replicated, controllers, faults, uninstall]
