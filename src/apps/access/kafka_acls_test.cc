#include "apps/access/kafka_acls.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace cairn::apps {
namespace {

using testing::ElementsAre;
using testing::HasSubstr;
using testing::IsEmpty;

TEST(KafkaAclsTest, RulesBecomeRowsOfAPolicy) {
  const TranslatedAcls translated = TranslateKafkaAcls(
      "Current ACLs for resource `ResourcePattern(resourceType=TOPIC, name=orders, "
      "patternType=LITERAL)`: \r\n"
      " \t(principal=User:alice, host=*, operation=WRITE, permissionType=ALLOW)\r\n"
      " \t(principal=User:bob, host=*, operation=READ, permissionType=ALLOW) "
      "\r\n"
      "\r\n"
      "Current ACLs for resource `ResourcePattern(resourceType=TOPIC, name=audit-, "
      "patternType=PREFIXED)`: \n"
      " \t(principal=User:alice, host=*, operation=READ, permissionType=ALLOW)\n"
      " \t(principal=User:alice, host=*, operation=CREATE, permissionType=ALLOW)\n"
      "Current ACLs for resource `ResourcePattern(resourceType=GROUP, name=billing, "
      "patternType=LITERAL)`: \n"
      " \t(principal=User:bob, host=*, operation=READ, permissionType=ALLOW)\n"
      "Current ACLs for resource `ResourcePattern(resourceType=CLUSTER, name=kafka-cluster, "
      "patternType=LITERAL)`: \n"
      " \t(principal=User:alice, host=*, operation=IDEMPOTENT_WRITE, permissionType=ALLOW)\n");
  EXPECT_THAT(translated.problems, IsEmpty());
  EXPECT_THAT(translated.rows, ElementsAre("p, alice, audit-*, consume|describe|create",
                                           "p, alice, orders, produce|describe",
                                           "p, bob, group:billing, consume|describe",
                                           "p, bob, orders, consume|describe"));
}

TEST(KafkaAclsTest, WhatTheModelCannotSayIsNamedAndLeftOut) {
  const TranslatedAcls translated = TranslateKafkaAcls(
      "(principal=User:early, host=*, operation=READ, permissionType=ALLOW)\n"
      "Current ACLs for resource `ResourcePattern(resourceType=TOPIC, name=*, "
      "patternType=LITERAL)`: \n"
      "(principal=User:all, host=*, operation=READ, permissionType=ALLOW)\n"
      "Current ACLs for resource `ResourcePattern(resourceType=TOPIC, name=orders, "
      "patternType=LITERAL)`: \n"
      "(principal=User:eve, host=*, operation=READ, permissionType=DENY)\n"
      "(principal=User:eve, host=10.0.0.1, operation=READ, permissionType=ALLOW)\n"
      "(principal=User:*, host=*, operation=READ, permissionType=ALLOW)\n"
      "(principal=User:CN=bob,OU=shop, host=*, operation=READ, permissionType=ALLOW)\n"
      "Error: connection refused\n"
      "Current ACLs for resource `ResourcePattern(resourceType=DELEGATION_TOKEN, name=t, "
      "patternType=LITERAL)`: \n"
      "(principal=User:eve, host=*, operation=WRITE, permissionType=ALLOW)\n");
  EXPECT_THAT(translated.rows, IsEmpty());
  EXPECT_THAT(
      translated.problems,
      ElementsAre(HasSubstr("not preceded by a resource"), HasSubstr("use a topic"),
                  HasSubstr("deny rules"), HasSubstr("host restrictions"),
                  HasSubstr("wildcard principal"),
                  HasSubstr("every certificate and user named bob"), HasSubstr("not the output"),
                  HasSubstr("DELEGATION_TOKEN is not supported")));
}

TEST(KafkaAclsTest, NoRowGrantsWhatKafkaDenies) {
  const TranslatedAcls translated = TranslateKafkaAcls(
      "Current ACLs for resource `ResourcePattern(resourceType=TOPIC, name=payments, "
      "patternType=LITERAL)`: \n"
      "(principal=User:CN=app,OU=prod, host=*, operation=READ, permissionType=ALLOW)\n"
      "(principal=User:CN=app,OU=staging, host=*, operation=DESCRIBE, permissionType=ALLOW)\n"
      "Current ACLs for resource `ResourcePattern(resourceType=TOPIC, name=trans, "
      "patternType=PREFIXED)`: \n"
      "(principal=User:eve, host=*, operation=WRITE, permissionType=ALLOW)\n"
      "Current ACLs for resource `ResourcePattern(resourceType=CLUSTER, name=kafka-cluster, "
      "patternType=LITERAL)`: \n"
      "(principal=User:eve, host=*, operation=ALTER_CONFIGS, permissionType=ALLOW)\n");
  EXPECT_THAT(translated.rows, IsEmpty());
  EXPECT_THAT(translated.problems,
              ElementsAre(HasSubstr("named app apart"), HasSubstr("named app apart"),
                          HasSubstr("transaction:NAME"), HasSubstr("no direct equivalent")));
}

TEST(KafkaAclsTest, TranslatesTransactionalIds) {
  const TranslatedAcls translated = TranslateKafkaAcls(
      "Current ACLs for resource `ResourcePattern(resourceType=TRANSACTIONAL_ID, name=billing-, "
      "patternType=PREFIXED)`: \n"
      "(principal=User:eve, host=*, operation=WRITE, permissionType=ALLOW)\n");
  EXPECT_THAT(translated.rows, ElementsAre("p, eve, transaction:billing-*, produce|describe"));
}

}  // namespace
}  // namespace cairn::apps
