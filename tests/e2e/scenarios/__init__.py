"""The scenario modules, in the order in which they run: each has scenarios(world)."""

from . import clusters, controllers, faults, image, install, lifecycle, metrics, operated, plugin, quickstart, replicated, topics, uninstall

MODULES = [image, install, quickstart, plugin, topics, metrics, clusters, lifecycle, operated, replicated, controllers, faults, uninstall]
