#include "operator/api/controller_fields.h"

#include "operator/api/string_formats.h"

namespace dohle::api {
namespace {

std::span<const CelRule> OddRules() {
  static const CelRule kRules[] = {{"self % 2 == 1",
                                    "The number of voters must be odd, because an additional voter that "
                                    "makes it even tolerates no additional failure."}};
  return kRules;
}

void DescribeStorageOfController(FieldVisitor& v, DedicatedControllers& controllers) {
  v.PlainText(
      {.name = "size",
       .doc = "The size of each controller's volume, as a Kubernetes quantity. When you raise it, the "
              "volumes grow while they are in use, if their StorageClass allows that. When you lower it, the "
              "operator replaces one volume at a time. If omitted, the volumes keep their size.",
       .kept_if_omitted = true,
       .max_length = 32,
       .form = &kSizeFormat},
      controllers.size);
  v.OptionalText({.name = "storageClassName",
                  .doc = "The StorageClass of the volumes. When you change it, the operator replaces one "
                         "volume at a time. If omitted, the volumes keep their class, and new controllers "
                         "use the default class of the Kubernetes cluster.",
                  .kept_if_omitted = true,
                  .min_length = 1,
                  .max_length = 253},
                 controllers.storage_class_name);
}

void DescribeDedicated(FieldVisitor& v, DedicatedControllers& controllers) {
  v.Integer32(
      {.name = "replicas",
       .doc = "The number of dedicated controllers, which must be odd. You can change it while the cluster "
              "runs. A new controller votes once it has copied the metadata, and a controller that is "
              "removed leaves the quorum first. If omitted, the cluster keeps its controllers.",
       .kept_if_omitted = true,
       .minimum = 1,
       .maximum = kMaxControllers,
       .rules = OddRules()},
      controllers.replicas);
  v.Group({.name = "storage",
           .doc = "Configures the volume on which each controller stores the metadata. If omitted, the "
                  "controllers keep their volumes."},
          [&](FieldVisitor& w) { DescribeStorageOfController(w, controllers); });
  v.Raw({.name = "resources",
         .doc = "The resource requests and limits of each controller (core/v1 ResourceRequirements)."},
        controllers.resources);
  v.OptionalObject(
      {.name = "podTemplate",
       .doc = "Replaces `spec.podTemplate` for the controllers. If omitted, they use that template."},
      controllers.pod_template, DescribePodTemplate);
}

void DescribeController(FieldVisitor& v, ControllerStatus& c) {
  v.Integer32({.name = "id", .doc = "The controller's id (`node.id`).", .required = true}, c.id);
  v.PlainText({.name = "pod", .doc = "The name of the controller's Pod."}, c.pod);
  v.PlainText({.name = "node", .doc = "The Node on which the controller runs."}, c.node);
  v.PlainText({.name = "version", .doc = "The version of the controller."}, c.version);
  v.Boolean({.name = "ready", .doc = "True if the controller is ready."}, c.ready);
  v.ObservedBoolean(
      {.name = "votes",
       .doc = "True if the controller votes in the metadata quorum. It is absent while it is unknown."},
      c.votes);
  v.ObservedBoolean(
      {.name = "active", .doc = "True if this is the active controller. It is absent while it is unknown."},
      c.active);
}

}  // namespace

void DescribeControllers(FieldVisitor& v, ClusterSpec& spec) {
  v.OptionalInteger32(
      {.name = "controllers",
       .doc = "The number of brokers that vote in the metadata quorum, which must be odd. The operator "
              "chooses the voters. If omitted, there is 1 voter among 1 or 2 brokers, 3 among 3 to 6 "
              "brokers, and 5 among more. A larger number that was set before stays in effect.",
       .minimum = 1,
       .maximum = kMaxControllers,
       .rules = OddRules()},
      spec.controllers);
  v.OptionalObject(
      {.name = "dedicatedControllers",
       .doc = "Runs the metadata quorum on separate nodes, named `NAME-controller-1000` and upwards, instead "
              "of on the brokers. You can add them to a running cluster: the operator moves the quorum first "
              "and then restarts the brokers in their new role. If omitted, existing dedicated controllers "
              "stay. To remove them, replace this field with `controllers`.",
       .kept_if_omitted = true},
      spec.dedicated_controllers, DescribeDedicated);
}

std::span<const CelRule> VotersRules() {
  static const CelRule kRules[] = {
      {"!has(self.controllers) || !has(self.dedicatedControllers)",
       "controllers and dedicatedControllers cannot both be set, because no broker votes in a cluster with "
       "dedicated controllers. Remove one of the two fields."}};
  return kRules;
}

void DescribeControllerStatuses(FieldVisitor& v, std::vector<ControllerStatus>& controllers) {
  v.ListOf({.name = "controllers", .doc = "Describes each dedicated controller.", .list_key = "id"},
           controllers, DescribeController);
}

}  // namespace dohle::api
