#include "broker/metadata/own_registration.h"

#include <gtest/gtest.h>

namespace dohle::metadata {
namespace {

constexpr NodeId kSelf{1};
constexpr Uuid kBefore{0, 6}, kOurs{0, 7};

MetadataImage Registered(const Uuid& incarnation) {
  BrokerRegistration registration;
  registration.id = kSelf;
  registration.incarnation_id = incarnation;
  MetadataImage image;
  image.cluster.brokers.Set(kSelf, registration);
  return image;
}

TEST(OwnLifeTest, BeginsWithFirstImageThatContainsOwnRegistration) {
  OwnRegistration own_registration(kSelf, kOurs);
  EXPECT_FALSE(own_registration.ObserveImage(MetadataImage()));
  EXPECT_FALSE(own_registration.ObserveImage(Registered(kBefore)));
  EXPECT_FALSE(own_registration.begun());
  EXPECT_TRUE(own_registration.ObserveImage(Registered(kOurs)));
  EXPECT_TRUE(own_registration.begun());
  EXPECT_FALSE(own_registration.ObserveImage(Registered(kOurs))) << "the registration is reported only once";
  EXPECT_FALSE(own_registration.ObserveImage(MetadataImage()));
  EXPECT_TRUE(own_registration.begun()) << "even after the broker is unregistered";
}

TEST(OwnLifeTest, ZeroIncarnationCountsAsRegistered) {
  OwnRegistration own_registration(kSelf, Uuid());
  EXPECT_TRUE(own_registration.begun());
  EXPECT_FALSE(own_registration.ObserveImage(Registered(kBefore)));
}

}  // namespace
}  // namespace dohle::metadata
