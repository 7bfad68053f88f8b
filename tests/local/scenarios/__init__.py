"""The groups of scenarios; they run beside each other, each in its own order."""

from . import autoscaling, balancing, brokers, cluster_spec, clusters, controllers, drift, external, files, healing, metrics, operators, rolls, scaling, several, topics, upgrades, volumes
from . import lag
from . import availability
from . import growth, promises
from . import traffic
from . import topic_defaults, topic_owners

GROUPS = {"availability": availability.run,
          "autoscaling": autoscaling.run, "broker-autoscaling": autoscaling.run_brokers, "lag-autoscaling": autoscaling.run_lag,
          "balancing": balancing.run, "files": files.run, "topics": topics.run, "drift": drift.run,
          "brokers": brokers.run, "clusters": clusters.run, "controllers": controllers.run, "operators": operators.run, "several": several.run, "rolls": rolls.run, "scaling": scaling.run,
          "lag-1": lag.run_on(1), "lag-3": lag.run_on(3), "lag-5": lag.run_on(5), "lag-without-operator": lag.run_without_operator,
          "healing": healing.run, "spec": cluster_spec.run,
          "growth": growth.run, "promises": promises.run, "small-promises": promises.run_small,
          "traffic-one-replica": traffic.run_one_replica, "traffic-leaders-only": traffic.run_leaders_only,
          "traffic-five-brokers": traffic.run_five_brokers,
          "topic-defaults": topic_defaults.run, "topic-owners": topic_owners.run,
          "lag": metrics.run_lag, "throughput": metrics.run_throughput, "external": external.run, "upgrades": upgrades.run,
          "volumes": volumes.run}
